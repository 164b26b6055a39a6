"""Every command of the stock `slcli`, with its common arguments, works or is refused as unimplemented.

`slcli_commands.txt` lists them in the order in which they run on one account, each with its outcome: `works`;
`refused`, with a message that blames the sandbox and not the cloud; or `client`, if the client itself gives
up, because the account has no such object or through its own bug. `wait` lets transactions end.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import SoftLayer
from SoftLayer.CLI import routes

from tests.contract.conftest import PUBLIC_KEY, RunningCloud
from tests.contract.stock import place, ready

TABLE = Path(__file__).with_name("slcli_commands.txt")
OTHER_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGgnXFLbR0sIDRyKvxBqYXMVYYFrMGTRBCIbkzaMVpLg other"
NOT_RUN = {"shell", "emplogin", "setup", "config:setup", "metadata"}
"""They ask questions, or speak to other hosts than the endpoint."""
LATER = {
    "image": ("Account", "getPrivateBlockDeviceTemplateGroups"),
    "host": ("Account", "getDedicatedHosts"),
    "sg": ("Network_SecurityGroup", "getAllObjects"),
    "invoice": ("Account", "getInvoices"),
}
"""Objects that earlier commands create, and the call that lists each."""


def commands() -> list[tuple[str, str]]:
    """Return the outcome and command of each line."""
    lines = TABLE.read_text().splitlines()
    return [(outcome, words.strip()) for outcome, _, words in (line.partition(" ") for line in lines if line)]


class Account:
    """An account with a guest that has a flavor and one that has none, and the ids that commands name."""

    def __init__(self, client: SoftLayer.API.BaseClient, directory: Path) -> None:
        self.client = client
        client.call("Security_Ssh_Key", "createObject", {"key": PUBLIC_KEY, "label": "deploy"})
        loose = {"localDiskFlag": False, "supplementalCreateObjectOptions": {}, "startCpus": 2}
        self.guests = [place(client, "web"), place(client, "plain", maxMemory=4096, **loose)]
        self.wait()
        client.call("Virtual_Guest", "setTags", "blue", id=self.guests[0])
        self.ids: dict[str, Any] = {"guest": self.guests[0], "plain": self.guests[1], "subnet": 1300071}
        for name, guest in zip(("item", "other_item"), self.guests, strict=True):
            self.ids[name] = client.call("Virtual_Guest", "getBillingItem", id=guest)["id"]
        self.ids["order"] = client.call("Account", "getOrders")[0]["id"]
        for name, text in (
            ("keyfile", PUBLIC_KEY),
            ("other", OTHER_KEY),
            ("zonefile", "$ORIGIN example.com.\n"),
        ):
            (directory / name).write_text(text)
            self.ids[name] = directory / name

    def wait(self) -> None:
        """Let the guests' transactions end."""
        for guest in self.guests:
            ready(self.client, guest)

    def words(self, command: str) -> Iterator[str]:
        """Yield the words of a command with the ids that they ask for."""
        for name, call in LATER.items():
            if f"{{{name}}}" in command:
                found = self.client.call(*call)
                self.ids[name] = found[-1]["id"] if found else 1
        if "{rule}" in command:
            rules = self.client.call("Network_SecurityGroup", "getRules", id=self.ids["sg"])
            self.ids["rule"] = rules[-1]["id"] if rules else 1
        for word in command.split():
            yield re.sub(r"\{(\w+)\}", lambda match: str(self.ids[match[1]]), word)


def outcome(slcli: Callable[..., Any], words: Iterator[str]) -> str:
    """Return how a command ended."""
    try:
        output, ended = str(slcli(*words, answer="y\ny\n")), "works"
    except (SoftLayer.SoftLayerError, AssertionError, TypeError) as error:
        output, ended = str(error), "client"
    return "refused" if "The sandbox does not implement" in output else ended


def test_each_command_ends_as_the_table_says(
    slcli: Callable[..., Any], cloud: RunningCloud, client: SoftLayer.API.BaseClient, tmp_path: Path
) -> None:
    account = Account(client, tmp_path)
    otherwise = []
    for expected, command in commands():
        if expected == "wait":
            account.wait()
            continue
        found = outcome(slcli, account.words(command))
        if found != expected:
            otherwise.append(f"{found} {command}")
    assert otherwise == []


def test_the_table_has_every_command() -> None:
    """Some have two names."""
    targets = {name: target for name, target in routes.ALL_ROUTES if ":" in target and name not in NOT_RUN}
    words = [command.split() for kind, command in commands() if kind != "wait"]
    named = {name for command in words for name in (command[0], ":".join(command[:2]))}
    run = {target for name, target in targets.items() if name in named}
    assert {name for name, target in targets.items() if target not in run} == set()
