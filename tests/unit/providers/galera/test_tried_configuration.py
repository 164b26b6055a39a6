"""The results of validating a configuration: accepted, refused with its line, or not validated at all."""

import json
from pathlib import Path
from typing import Any

import pytest
from pulumi.runtime.rpc import UNKNOWN

from providers.galera import (
    GaleraError,
    TriedConfigurationProvider,
    backup_first,
    local_tables,
    running_members,
    tried_configuration,
)
from providers.galera.tried_configuration import WITHOUT_TLS
from tests.unit.providers.galera.fake_server import FakeNetwork, FakeServer, ssh

IMAGE = f"mariadb:10.11@sha256:{'0' * 64}"
MY_CNF = "[mysqld]\nmax_allowed_packet = 64M\nssl_passphrase = 'hush hush'\n"
_DOCKER = r"""#!/bin/sh
root=${0%/*}
data='{"rows": [["innodb_page_size=16384 lower_case_table_names=0"]]}'
printf '%s\n' "$*" >>"$root/calls"
case $1 in
volume) [ "$2" = inspect ] && echo "$root/volumes/$5" || ls "$root/volumes" ;;
ps) case "$*" in *galera-swarm.trial*) echo left ;; *) cat "$root/running" 2>/dev/null ;; esac ;;
exec)
    case "$*" in
    *--version*) cat "$root/version" ;;
    *'bash -c'*) cat "$root/looked" ;;
    *) echo JSON; grep -q '"request": "read"' && echo "$data" || cat "$root/member" ;;
    esac ;;
inspect) printf 'image\tmariadb:11.8@sha256:1\n' ;;
run)
    case "$*" in *--entrypoint=python3*) cat; ! cat "$root/no-python" >&2 2>/dev/null; exit ;; esac
    cat >"$root/stdin"; cat "$root/says"; exit "$(cat "$root/status" 2>/dev/null || echo 0)" ;;
esac
"""


@pytest.fixture
def network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeNetwork:
    made = FakeNetwork(tmp_path, 3)
    for module in (tried_configuration, running_members, backup_first, local_tables):
        monkeypatch.setattr(module, "connect", made.connect)
    for server in made.servers:
        (server.root / "docker").write_text(_DOCKER)
        set_output(server, "good")
    return made


def set_output(server: FakeServer, *lines: str) -> None:
    (server.root / "says").write_text("".join(f"{line}\n" for line in lines))


def calls(server: FakeServer) -> list[str]:
    file = server.root / "calls"
    return file.read_text().splitlines() if file.exists() else []


#: The ids are UUIDs of version 1: the second one is an hour older than the others.
VIEW = (
    "469e8253-fe05-11f1-bbf8-5f2a21ee753e/galera-1/10.0.0.2:3306,"
    "44985e7d-fdfd-11f1-9055-96809dc1e1d7/galera-2/10.0.0.3:3306,"
    "00053ab2-fe05-11f1-ab43-7ef418df720f/galera-3/10.0.0.4:3306"
)


def run(server: FakeServer) -> str:
    """Return the docker arguments of the last test start."""
    return next(call for call in reversed(calls(server)) if call.startswith("run "))


def runs(server: FakeServer, version: str, state: str = "Synced") -> None:
    """Give the server a running member with this version and state."""
    (server.root / "running").write_text("member\n")
    (server.root / "version").write_text(f"/usr/sbin/mariadbd  Ver {version}-MariaDB for debian-linux-gnu\n")
    facts = {"wsrep_provider_version": "4.23(r1)", "view_now": f"uuid {VIEW}"}
    facts |= {"wsrep_local_state_comment": state, "wsrep_cluster_status": "Primary"}
    (server.root / "member").write_text(json.dumps({"facts": facts}))


def props(network: FakeNetwork, **more: Any) -> dict[str, Any]:
    members = [
        {"member": f"galera-{n}", "ssh": ssh(server), "volume": "galera-data"}
        for n, server in enumerate(network.servers, 1)
    ]
    settings = {"GALERA_MAX_CONNECTIONS": "9"}
    given = {"image": IMAGE, "scripts": "the scripts\n", "my_cnf": MY_CNF, "settings": settings}
    return {"members": members, "tls": WITHOUT_TLS, "python_image": "python:3", **given, **more}


def refused(network: FakeNetwork) -> str:
    with pytest.raises(GaleraError) as caught:
        TriedConfigurationProvider().create(props(network))
    return str(caught.value)


def test_an_accepted_configuration_is_validated_once_on_one_server(network: FakeNetwork) -> None:
    outs = TriedConfigurationProvider().create(props(network)).outs
    assert outs == {**props(network), "writer": None}
    first, *others = network.servers
    assert [calls(server) for server in others] == [[], []]
    assert (first.root / "stdin").read_text() == f"the scripts\n{len(MY_CNF)}\n{MY_CNF}"
    assert "--env GALERA_MAX_CONNECTIONS=9" in run(first)
    assert run(first).endswith(f"{IMAGE} -s")
    assert "hush" not in "".join(calls(first))


def test_containers_are_removed_before_and_after(network: FakeNetwork) -> None:
    TriedConfigurationProvider().create(props(network))
    made = calls(network.servers[0])
    steps = [call.split()[0] for call in made if call.startswith(("run ", "rm -fv left"))]
    assert steps == ["rm", "run", "run", "rm"]


def test_the_test_start_reads_the_python_of_its_own_first_container(network: FakeNetwork) -> None:
    TriedConfigurationProvider().create(props(network))
    copy = next(call for call in calls(network.servers[0]) if call.startswith("run "))
    assert "--entrypoint=python3 python:3 -c" in copy
    assert f"--volumes-from {copy.split()[2]}:ro" in run(network.servers[0])


def test_without_a_python_nothing_is_validated_and_nothing_is_left(network: FakeNetwork) -> None:
    for server in network.servers:
        (server.root / "no-python").write_text("pull denied\n")
    assert "could not be validated" in (message := refused(network))
    assert "pull denied" in message
    assert calls(network.servers[0])[-1] == "rm -fv left"
    assert not (network.servers[0].root / "stdin").exists()


@pytest.mark.parametrize(("stored", "changes"), [({}, False), ({"python_image": "python:2"}, True)])
def test_only_another_python_repeats_the_validation(
    network: FakeNetwork, stored: dict[str, str], changes: bool
) -> None:
    olds = {key: value for key, value in props(network).items() if key != "python_image"} | stored
    found = TriedConfigurationProvider().diff("tried", olds, props(network))
    assert (found.changes, found.replaces) == (changes, [])


def test_the_data_is_like_that_of_a_member_that_runs(network: FakeNetwork) -> None:
    first = network.servers[0]
    TriedConfigurationProvider().create(props(network))
    assert "--env GALERA_TRIAL_DATA= " in run(first)
    (first.root / "running").write_text("member\n")
    TriedConfigurationProvider().create(props(network))
    assert "GALERA_TRIAL_DATA=innodb_page_size=16384 lower_case_table_names=0" in run(first)


def test_a_refusal_is_one_sentence_with_the_line_and_the_servers_message(network: FakeNetwork) -> None:
    set_output(network.servers[0], "refused 2", "Unknown suffix 'f'", "Error while setting value '1f'")
    assert refused(network) == (
        "the server of mariadb:10.11 refuses line 2 of database.myCnf, max_allowed_packet: Unknown suffix "
        "'f'; Error while setting value '1f';"
        " no member was touched: fix the line and run `galera-swarm up` again"
    )
    assert calls(network.servers[1]) == [], "another server would say the same"


def test_a_value_that_may_be_a_secret_is_masked(network: FakeNetwork) -> None:
    set_output(network.servers[0], "refused 3", "unknown variable 'ssl_passphrase=hush hush'")
    assert "line 3 of database.myCnf, ssl_passphrase: unknown variable 'ssl_passphrase=***'" in refused(
        network
    )


def test_an_image_that_does_not_start_at_all_is_no_fault_of_the_file(network: FakeNetwork) -> None:
    set_output(network.servers[0], "refused 0", "this image has no Galera library")
    message = refused(network)
    assert (
        "does not start as a member, whatever database.myCnf says: this image has no Galera library"
        in message
    )
    assert "line" not in message


def test_a_server_that_cannot_validate_leaves_it_to_the_next(network: FakeNetwork) -> None:
    first, second, third = network.servers
    first.is_up = False
    set_output(second, "failed", "No space left on device")
    TriedConfigurationProvider().create(props(network))
    assert calls(third)
    set_output(third, "refused 1", "no")
    assert "line 1 of database.myCnf" in refused(network)


def test_no_result_from_any_server_is_not_reported_as_a_refusal(network: FakeNetwork) -> None:
    first, second, third = network.servers
    first.is_up = False
    set_output(second, "failed", "No space left on device")
    set_output(third)
    (third.root / "status").write_text("125")
    message = refused(network)
    assert "could not be validated, so no member was touched" in message
    for reason in (
        "no SSH session to 10.140.0.1",
        "10.140.0.2: No space left on device",
        "10.140.0.3: exit status 125",
    ):
        assert reason in message


def test_all_members_versions_are_checked_before_an_upgrade(
    network: FakeNetwork,
) -> None:
    for server in network.servers:
        runs(server, "10.11.14")
        set_output(server, "good by 11.4.9-MariaDB 4.24(r2)")
    provider = TriedConfigurationProvider()
    outs = provider.create(props(network)).outs
    assert outs
    assert outs["writer"] == "galera-2"
    runs(network.servers[1], "10.11.14", "Joined")
    assert "galera-2 is Joined, Primary; no member was touched" in refused(network)
    (network.servers[1].root / "member").write_text("")
    assert "galera-2 does not accept SQL; no member was touched" in refused(network)
    runs(network.servers[2], "11.8.6")
    assert "older than what galera-3 has run, MariaDB 11.8.6 with Galera 4.23" in refused(network)
    assert "set database.image to mariadb:11.8, or to a newer one" in refused(network)


def test_a_member_that_is_yet_to_be_made_is_not_missed(network: FakeNetwork) -> None:
    for server in network.servers[:2]:
        runs(server, "10.11.14")
        set_output(server, "good by 11.4.9-MariaDB 4.24(r2)")
    assert TriedConfigurationProvider().create(props(network))
    (network.servers[2].volume("galera-data") / "mysql").mkdir()
    assert "galera-3 does not run; no member was touched" in refused(network)


def test_a_first_member_that_is_down_is_missed_like_any_other(network: FakeNetwork) -> None:
    """A stack of an earlier release has not recorded its data's version, and was never validated."""
    for server in network.servers:
        runs(server, "10.11.14")
        set_output(server, "good by 11.4.9-MariaDB 4.24(r2)")
    (network.servers[0].root / "running").unlink()
    (network.servers[0].volume("galera-data") / "mysql").mkdir()
    assert "galera-1 does not run; no member was touched" in refused(network)


def test_an_upgrade_goes_on_when_a_member_of_either_server_is_down(network: FakeNetwork) -> None:
    """Its volume records the version as numbers only."""
    for server in network.servers:
        runs(server, "10.11.14")
        set_output(server, "good by 11.4.9-MariaDB 4.24(r2)")
    second = network.servers[1]
    (second.root / "running").unlink()
    notes = second.volume("galera-data") / ".galera-swarm"
    notes.mkdir()
    (notes / "server").write_text("11.4.9\n")
    assert TriedConfigurationProvider().create(props(network))


def test_an_upgrade_waits_for_agents_that_have_been_there(network: FakeNetwork) -> None:
    """Backups may be switched on together with an image that is the first to allow them."""
    for server in network.servers:
        runs(server, "10.11.14")
        set_output(server, "good by 11.4.9-MariaDB 4.24(r2)")
    on, off = props(network, backed_up=True), props(network, backed_up=False)
    with pytest.raises(GaleraError, match="no backup agent is running"):
        TriedConfigurationProvider().update("tried", on, on)
    assert TriedConfigurationProvider().update("tried", off, on)
    assert TriedConfigurationProvider().update("tried", on, off)


def make_tls_optional(network: FakeNetwork, change: dict[str, Any]) -> object:
    """Change the members' TLS mode while the third member is down, and by default its server too."""
    for server in network.servers:
        runs(server, "11.8.9")
        set_output(server, "good by 11.8.9-MariaDB 4.23(r1)")
    third = network.servers[2]
    (third.root / "running").unlink()
    (third.volume("galera-data") / "mysql").mkdir()
    third.is_up = change.get("is_up", False)
    olds = props(network, tls=change.get("was", {"clients": "optional", "members": "required"}))
    wanted = {"clients": "optional", "members": "optional"}
    news = props(network, tls=wanted, absent=change.get("absent", ()))
    return TriedConfigurationProvider().update("tried", olds, news)


def test_no_tls_change_while_a_server_is_down(network: FakeNetwork) -> None:
    with pytest.raises(GaleraError) as caught:
        make_tls_optional(network, {})
    message = str(caught.value)
    assert message.startswith("database.tls.members optional instead of required needs a rolling restart")
    assert "galera-3 cannot be queried (no SSH session" in message
    assert "no member was touched: bring its server back first" in message


@pytest.mark.parametrize(
    "change",
    [
        {"was": {"clients": "optional", "members": "optional"}},
        {"was": None},
        {"absent": ["galera-3"]},
        {"is_up": True},
    ],
    ids=["no change", "not recorded", "permanently lost", "member down alone"],
)
def test_when_a_member_that_is_down_blocks_no_tls_mode(network: FakeNetwork, change: dict[str, Any]) -> None:
    """A member that is down on a reachable server may be down because of its TLS mode."""
    assert make_tls_optional(network, change)


def test_system_versioned_tables_are_checked_before_crossing_11_5(network: FakeNetwork) -> None:
    """The check runs as root, whose password may have changed by now."""
    for server in network.servers:
        runs(server, "11.4.9")
        set_output(server, "good by 11.8.6-MariaDB 4.24(r2)")
    assert "which also applies a pending root password" in refused(network)
    for server in network.servers:
        (server.root / "looked").write_text("looked\tyes\n")
    assert TriedConfigurationProvider().create(props(network))


def test_a_downgrade_is_allowed_until_the_newer_server_has_opened_the_data(network: FakeNetwork) -> None:
    """A server that was killed as it stopped may leave data that only its own release can recover."""
    for server, version in zip(network.servers, ("11.4.9", "10.11.14", "10.11.14"), strict=True):
        runs(server, version)
        set_output(server, "good by 10.11.14-MariaDB 4.23(r1)")
    notes = network.servers[0].volume("galera-data") / ".galera-swarm"
    notes.mkdir()
    (notes / "server").write_text("10.11.14\n")
    assert TriedConfigurationProvider().create(props(network))
    (notes / "server").write_text("11.4.9\n")
    assert "older than what galera-1 has run, MariaDB 11.4.9" in refused(network)


def test_the_version_counts_more_than_what_the_older_server_says_of_the_file(network: FakeNetwork) -> None:
    runs(network.servers[0], "11.8.6")
    set_output(
        network.servers[0], "refused 2 by 10.11.14-MariaDB -", "unknown variable 'max_allowed_packet=64M'"
    )
    assert "a downgrade is not possible" in refused(network)


def test_an_option_that_the_new_server_has_removed_gets_a_hint(network: FakeNetwork) -> None:
    for server in network.servers:
        runs(server, "10.11.14")
    set_output(
        network.servers[0], "refused 2 by 11.4.9-MariaDB -", "unknown variable 'max_allowed_packet=64M'"
    )
    assert "if the members accepted this option until now, 11.4 has removed it;" in refused(network)


def test_the_servers_warnings_are_shown(network: FakeNetwork, capsys: pytest.CaptureFixture[str]) -> None:
    set_output(network.servers[0], "good", "Could not use /x/slow.log for logging")
    TriedConfigurationProvider().create(props(network))
    assert "starts, but logs: Could not use /x/slow.log for logging" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("news", "changes"),
    [
        ({}, False),
        ({"members": []}, False),
        ({"backed_up": True}, False),
        ({"my_cnf": "[mysqld]\n"}, True),
        ({"image": "mariadb:11.4"}, True),
        ({"settings": {"GALERA_MAX_CONNECTIONS": "10"}}, True),
        ({"scripts": "others\n"}, True),
        ({"tls": {"clients": "optional", "members": "none"}}, True),
        ({"image": UNKNOWN}, True),
    ],
)
def test_only_a_change_that_affects_the_configuration_is_validated(
    network: FakeNetwork, news: dict[str, Any], changes: bool | None
) -> None:
    result = TriedConfigurationProvider().diff("tried", props(network), {**props(network), **news})
    assert (result.changes, result.replaces) == (changes, [])
