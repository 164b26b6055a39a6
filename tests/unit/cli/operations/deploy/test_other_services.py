"""`down` on a swarm that also runs the user's services, with a fake Pulumi and a fake manager."""

import json
from subprocess import CompletedProcess

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.deploy import docker_objects
from tests.unit.cli.operations.deploy.fake_stack import playing

STATE = [
    {"urn": "docker", "type": "pulumi:providers:docker", "inputs": {"host": "ssh://root@db-1"}},
    *(
        {"urn": kind, "type": f"docker:index/{kind}", "id": f"our-{kind}"}
        for kind in ("service", "network", "secret", "config")
    ),
]
OUR_NETWORK = {"Networks": [{"Target": "our-network"}]}
OF_SHOP = {"com.docker.stack.namespace": "shop"}


def service(name, task, labels=None):
    return {"ID": name, "Spec": {"Name": name, "Labels": labels, "TaskTemplate": task}}


@pytest.mark.parametrize(
    ("others", "status", "texts"),
    [
        ([], 0, []),
        (None, 0, ["warning: the swarm's services could not be listed"]),
        ([service("mail", {"Networks": [{"Target": "own"}]})], 0, ["did not deploy: mail. They end"]),
        (
            [service("shop_web", OUR_NETWORK, OF_SHOP), service("mail", {})],
            1,
            ["deploy: mail, shop_web.", "in use by shop_web;", "docker --stack dev stack rm shop\n"],
        ),
        ([service("a", {"ContainerSpec": {"Secrets": [{"SecretID": "our-secret"}]}})], 1, ["service rm a"]),
        ([service("b", {"ContainerSpec": {"Configs": [{"ConfigID": "our-config"}]}})], 1, ["service rm b"]),
    ],
)
def test_down_names_other_services_before_it_asks(monkeypatch, tmp_path, capsys, others, status, texts):
    services = [service("our-service", OUR_NETWORK), *(others or ())]

    def fake_manager(command):
        output = (
            json.dumps(services)
            if "inspect" in command[-1]
            else " ".join(service["ID"] for service in services)
        )
        return CompletedProcess(command, 255 if others is None else 0, output, "")

    monkeypatch.setattr(docker_objects, "_run", fake_manager)
    monkeypatch.setattr(
        "galera_swarm.cli.commands.deployment.confirm_outside_sandbox", lambda *_: print("the question")
    )
    with playing(monkeypatch, tmp_path, further=STATE) as log:
        assert main(["down"]) == status
    before, question, _ = "".join(capsys.readouterr()).partition("the question")
    assert [text for text in texts if text not in before] == []
    assert ("services" in before) == bool(texts)
    assert ("destroy" in log) == bool(question) == (status == 0)
