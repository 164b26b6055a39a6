"""`galera-swarm docker`, with a fake `ssh` and a fake client that talks through the real socket."""

import json
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.shell.compose_secrets import secrets_of
from galera_swarm.cli.operations.shell.docker import _api_version
from tests.unit.providers.ssh.fake_sshd import STARTED

OUTPUTS = {
    "access": {
        "hosts": [
            {"hostname": name, "address": name, "hostKey": f"ssh-ed25519 KEY-{name}", "user": user}
            for name, user in {"db-1": "root", "db-2": "deploy", "db-3": "root"}.items()
        ]
    },
    "swarm": {"managers": ["db-1", "db-2"], "workers": ["db-3"]},
    "database": {"authority": "a CA\n"},
    "databaseRootPassword": "of root",
    "databaseUserPasswords": {"shop@%": "it's $größer "},
}
#: A file `NAME.down` holds the exit status of every command on that server.
FAKE_SSH = r"""#!/bin/bash
cd "${0%/*}"; echo "$*" >>commands
server=${@: -3:1}; line=${@: -1}; read -ra words <<<"${line%?}"
STARTED
[ ! -e "$server.down" ] || { echo "it is down" >&2; exit "$(cat "$server.down")"; }
case ${words[*]} in
*dial-stdio*) echo "$server got $(wc -c)" ;;
*APIVersion*) cat api ;;
*"secret ls"*) ls secrets ;;
*"secret create"*) cat >"secrets/${words[-2]}" ;;
esac
""".replace("STARTED", STARTED)
FAKE_CLIENT = f"""#!{sys.executable} -S
import json, os, socket, sys
if sys.argv[1:] == ["--version"]:
    sys.exit(print(f"Docker version {{os.environ['RELEASE']}}, build 1"))
connections = [socket.socket(socket.AF_UNIX) for _ in range(2) if "ps" in sys.argv]
for one in connections:
    one.connect(os.environ["DOCKER_HOST"].removeprefix("unix://"))
answers = []
for one in reversed(connections):
    one.sendall(bytes(1000000))
    one.shutdown(socket.SHUT_WR)
    answers.append(one.makefile().read())
print(json.dumps(dict(answers=answers, words=sys.argv[1:], cwd=os.getcwd(), env=dict(os.environ))))
sys.exit(7)
"""


@pytest.fixture
def run(monkeypatch, tmp_path, capfd):
    """Runs the command, and returns what the fake client saw."""
    for name, text in {"ssh": FAKE_SSH, "docker": FAKE_CLIENT}.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    (tmp_path / "secrets").mkdir()
    (tmp_path / "api").write_text("1.45\n")
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    masked = OUTPUTS | {"databaseUserPasswords": "[secret]", "databaseRootPassword": "[secret]"}
    monkeypatch.setattr(
        DeployedStack, "all_outputs", lambda _, show_secrets: OUTPUTS if show_secrets else masked
    )

    def run(*words):
        assert main(["docker", *words], enter=False) == 7
        return json.loads(capfd.readouterr().out)

    return run


def test_the_client_runs_in_the_users_directory_against_the_manager_only(run, monkeypatch, tmp_path):
    for name in ("GALERA_SWARM_STARTED_IN", "DOCKER_HOST", "DOCKER_CONTEXT", "DOCKER_TLS_VERIFY"):
        monkeypatch.setenv(name, str(tmp_path))
    seen = run("ps", "-s", "--stack", "dev", "-f", "a b")
    assert (seen["words"], seen["cwd"]) == (["ps", "-s", "-f", "a b"], str(tmp_path))
    assert seen["answers"] == 2 * ["db-1 got 1000000\n"]
    assert not {"DOCKER_CONTEXT", "DOCKER_TLS_VERIFY"} & seen["env"].keys()
    assert not Path(seen["env"]["DOCKER_HOST"].removeprefix("unix://")).parent.exists()
    assert list((tmp_path / "secrets").iterdir()) == []


@pytest.mark.usefixtures("run")
@pytest.mark.parametrize(("client", "api"), [("29.1.3", "1.44"), ("20.10.24+dfsg1", "1.43")])
def test_a_client_that_negotiates_is_not_pinned(monkeypatch, client, api):
    monkeypatch.setenv("RELEASE", client)
    manager = SimpleNamespace(run=lambda *_, **__: SimpleNamespace(stdout=f"{api}\n"))
    assert _api_version(manager) == {}


@pytest.mark.parametrize(("given", "pinned"), [(None, "1.41"), ("1.40", "1.40")])
def test_a_client_that_would_refuse_the_servers_api_is_pinned_to_it(
    run, monkeypatch, tmp_path, given, pinned
):
    (tmp_path / "api").write_text("1.41\n")
    monkeypatch.setenv("RELEASE", "29.1.3")
    monkeypatch.delenv("DOCKER_API_VERSION", raising=False)
    if given:
        monkeypatch.setenv("DOCKER_API_VERSION", given)
    assert run("info")["env"].get("DOCKER_API_VERSION") == pinned


@pytest.mark.parametrize("status", ["255", "1"], ids=["unreachable", "without a leader"])
def test_the_next_manager_is_used_with_its_own_host_key_and_sudo(run, tmp_path, capfd, status):
    (tmp_path / "db-1.down").write_text(status)
    assert run("ps")["answers"][0].startswith("db-2 ")
    relay = (tmp_path / "commands").read_text().splitlines()[-1]
    assert [text for text in ("KEY-db-2", "StrictHostKeyChecking=yes", "sudo -n") if text not in relay] == []
    (tmp_path / "db-2.down").write_text(status)
    assert main(["docker", "ps"], enter=False) == 1
    assert "skipping db-2: it is down" in capfd.readouterr().err


def test_a_deploy_creates_each_secret_once_and_passes_only_its_name(run, tmp_path):
    previewed = run("stack", "config")["env"]["GALERA_PASSWORD_SECRET_shop"]
    assert list((tmp_path / "secrets").iterdir()) == []
    for _ in range(2):
        variables = run("stack", "deploy", "shop")["env"]
    assert variables["GALERA_PASSWORD_SECRET_shop"] == previewed
    assert (tmp_path / "secrets" / previewed).read_text() == "it's $größer "
    assert (tmp_path / "secrets" / variables["GALERA_CA_SECRET"]).read_text() == "a CA\n"
    commands = (tmp_path / "commands").read_text()
    assert commands.count("secret create") == 2
    assert "größer" not in f"{commands} {variables}"


@pytest.mark.usefixtures("run")
def test_nothing_is_deployed_without_the_secrets(tmp_path, capfd):
    (tmp_path / "secrets").rmdir()
    assert main(["docker", "stack", "deploy", "shop"], enter=False) == 1
    assert "nothing was deployed" in capfd.readouterr().err


@pytest.mark.parametrize(
    ("change", "renamed"),
    [
        ({"database": {"authority": "a CA\nthe next CA\n"}}, "GALERA_CA_SECRET"),
        ({"databaseUserPasswords": {"shop@%": "new"}}, "GALERA_PASSWORD_SECRET_shop"),
        ({"databaseRootPassword": "another key"}, "GALERA_PASSWORD_SECRET_shop"),
    ],
)
def test_a_change_renames_only_its_secret(change, renamed):
    before = {secret.name for secret in secrets_of(OUTPUTS)}
    assert [secret.variable for secret in secrets_of(OUTPUTS | change) if secret.name not in before] == [
        renamed
    ]


@pytest.mark.parametrize(
    ("accounts", "suffixes"),
    [
        (["shop@%", "shop@10.%", "Shop@%"], ["shop", "shop_10__", "Shop"]),
        (["a-b@%", "a_b@%", "c; d@%"], ["c__d"]),
        ([f"{'x' * 79}{end}@%" for end in "ab"], [f"{'x' * 79}{end}" for end in "ab"]),
    ],
)
def test_no_variable_or_secret_stands_for_two_accounts(accounts, suffixes):
    found = secrets_of(OUTPUTS | {"database": {}, "databaseUserPasswords": dict.fromkeys(accounts, "equal")})
    assert [secret.variable for secret in found] == [
        f"GALERA_PASSWORD_SECRET_{suffix}" for suffix in suffixes
    ]
    assert len({secret.name.lower() for secret in found if len(secret.name) <= 64}) == len(suffixes)
