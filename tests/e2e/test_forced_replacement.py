"""The order of Pulumi's calls, by which providers tell a forced replacement from all others. No servers."""

import subprocess
from pathlib import Path

import pytest

from galera_swarm.workstation.environment import stack_environment
from tests.e2e.stack import ROOT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

FAKE_PROVIDERS = """
import os
from pulumi.dynamic import CreateResult
from providers.stateless import StatelessProvider, gone

class FakeServer(StatelessProvider):
    INPUTS = IDENTITY = ("of",)
    DELETE_FIRST = True

    def create(self, props):
        assert not os.environ.get("FAIL"), "out of stock"
        return CreateResult(props["of"], outs=props)

class FakeReadiness(FakeServer):
    INPUTS = ("of", "restarts")
    DUE = ("restarts",)

class FakeNode(FakeServer):
    GOES_WITH = ("of",)

    def read(self, id_, props):
        return self.found(id_, props) if id_ == "fixed" else gone()
"""
PROGRAM = """
import pulumi
from fakes import FakeNode, FakeReadiness, FakeServer
from providers.forced_replacement import DEPLOYED_AS
from galera_swarm.settings.deployed import deployed_resources

class Thing(pulumi.dynamic.Resource):
    pass

names = {one["urn"].rpartition("::")[2]: one["urn"].split("::", 2)[2] for one in deployed_resources()}
of = pulumi.Config().require("of")
for name, provider in (("server", FakeServer()), ("node", FakeNode())):
    last = Thing(provider, name, {"of": of, DEPLOYED_AS: names.get(name)})
    of = last.id
spare = {"of": "fixed", DEPLOYED_AS: names.get("spare")}
Thing(FakeNode(), "spare", spare, pulumi.ResourceOptions(depends_on=[last]))
Thing(FakeReadiness(), "ready", {"of": "fixed", "restarts": True, DEPLOYED_AS: names.get("ready")})
"""


def test_only_forced_replacements_are_refused(tmp_path: Path) -> None:
    runtime = f"{{name: python, options: {{virtualenv: {ROOT}/.venv}}}}"
    (tmp_path / "Pulumi.yaml").write_text(f"name: small\nruntime: {runtime}\n")
    (tmp_path / "fakes.py").write_text(FAKE_PROVIDERS)
    (tmp_path / "__main__.py").write_text(PROGRAM)
    environment = stack_environment("dev") | {"PULUMI_BACKEND_URL": f"file://{tmp_path}?metadata=skip"}

    def pulumi(words: str, error: str = "", fail: str = "") -> None:
        variables = environment | {"PYTHONPATH": str(ROOT), "FAIL": fail}
        command = ["pulumi", *words.split(), "--stack=one"]
        done = subprocess.run(
            command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False
        )
        assert (done.returncode != 0, error in done.stdout) == (bool(error), True), done.stdout + done.stderr

    pulumi("stack init --no-select")
    pulumi("up -yf -c of=a")
    pulumi("refresh --preview-only --expect-no-changes --target **::ready")  # a past restart is not drift
    pulumi("preview --refresh --expect-no-changes --target **::ready", "1 to update")
    pulumi("up -y -c of=b")
    pulumi("up -yf -c of=c", "out of stock", fail="1")
    pulumi("up -y -c of=b")  # both were deleted, and come back as they were
    pulumi("up -y --refresh -c other=setting")  # which restarts the plugin
    pulumi("up -yf --replace **::node", "forced replacement")
    for recreates_another_node in ("-c of=d", "--refresh"):
        pulumi(f"up -yf {recreates_another_node} --replace **::spare", "forced replacement")
    pulumi("state taint -y urn:pulumi:one::small::pulumi-python:dynamic:Resource::server")
    pulumi("up -yf", "forced replacement")
