"""Settings that are fixed after the first complete deployment: changing them is refused."""

from typing import Any, ClassVar

import pytest

from providers.topology import TopologyGuardProvider
from tests.unit.providers.topology.declared import declared


class TestMode:
    """database.mode cannot be changed."""

    def refusals(self, reached: dict[str, Any] | None, wanted: dict[str, Any]) -> list[str]:
        began = {**declared("aaa"), **(reached or {}), "attempt": "1", "in_flux": []}
        news = {**declared("aaa"), **wanted}
        if reached is not None:
            news["settled"] = {"topology": {**declared("aaa"), **reached}, "attempt": "1"}
        return [failure.reason for failure in TopologyGuardProvider().check(began, news).failures]

    @pytest.mark.parametrize(
        ("reached", "wanted", "modes"),
        [
            ({"stepwise": None}, {"stepwise": True}, "homogeneous instead of ordered"),
            ({"stepwise": True}, {"stepwise": None}, "ordered instead of homogeneous"),
        ],
    )
    def test_another_mode_is_refused(
        self, reached: dict[str, Any], wanted: dict[str, Any], modes: str
    ) -> None:
        (message,) = self.refusals(reached, wanted)
        assert message.startswith(f"database.mode {modes} would create new members")

    @pytest.mark.parametrize("mode", [None, True])
    def test_the_same_mode_passes(self, mode: bool | None) -> None:
        assert self.refusals({"stepwise": mode}, {"stepwise": mode}) == []

    def test_the_mode_can_change_before_the_first_complete_deployment(self) -> None:
        assert self.refusals(None, {"stepwise": True}) == []


class TestNetwork:
    """The overlay network cannot be changed."""

    NETWORK: ClassVar = {
        "name": "galera",
        "subnet": "172.16.100.0/24",
        "encrypted": False,
        "mtu": "by default",
    }

    def refusals(self, reached: dict[str, Any] | None, wanted: dict[str, Any]) -> list[str]:
        began = {**declared("aaa"), "network": reached or self.NETWORK, "attempt": "1", "in_flux": []}
        news = {**declared("aaa"), "network": wanted}
        if reached is not None:
            news["settled"] = {"topology": {**declared("aaa"), "network": reached}, "attempt": "1"}
        return [failure.reason for failure in TopologyGuardProvider().check(began, news).failures]

    @pytest.mark.parametrize(
        "change", [{"subnet": "172.16.101.0/24"}, {"name": "other"}, {"encrypted": True}, {"mtu": "1400"}]
    )
    def test_another_network_is_refused(self, change: dict[str, Any]) -> None:
        (message,) = self.refusals(self.NETWORK, {**self.NETWORK, **change})
        ((key, value),) = change.items()
        assert message.startswith(f"network.{key} {value} instead of {self.NETWORK[key]} would replace")

    def test_the_same_network_passes(self) -> None:
        assert self.refusals(self.NETWORK, dict(self.NETWORK)) == []

    def test_the_network_can_change_before_the_first_complete_deployment(self) -> None:
        assert self.refusals(None, {**self.NETWORK, "subnet": "172.16.101.0/24"}) == []

    def test_a_record_from_before_the_network_was_in_it_passes(self) -> None:
        assert self.refusals({}, dict(self.NETWORK)) == []


class TestConsul:
    """The names in Consul's certificates are fixed while it is enabled."""

    NAMES: ClassVar = {"datacenter": "dc1", "domain": "consul"}

    def refusals(self, reached: dict[str, Any] | None, wanted: dict[str, Any], **more: Any) -> list[str]:
        began = {**declared("aaa"), "consul": reached or self.NAMES, "attempt": "1", "in_flux": []}
        news = {**declared("aaa"), "consul": wanted, **more}
        if reached is not None:
            news["settled"] = {"topology": {**declared("aaa"), "consul": reached}, "attempt": "1"}
        return [failure.reason for failure in TopologyGuardProvider().check(began, news).failures]

    @pytest.mark.parametrize(
        ("change", "description"),
        [
            ({"datacenter": "dc2"}, "consul.datacenter dc2 instead of dc1"),
            ({"domain": "sd.internal"}, "consul.domain sd.internal instead of consul"),
            (
                {"datacenter": "dc2", "domain": "sd"},
                "consul.datacenter dc2 instead of dc1 and consul.domain sd instead of consul",
            ),
        ],
    )
    def test_other_names_are_refused(self, change: dict[str, str], description: str) -> None:
        (message,) = self.refusals(self.NAMES, {**self.NAMES, **change})
        assert message.startswith(f"{description} would split the Consul cluster")

    @pytest.mark.parametrize(
        ("reached", "wanted"),
        [
            (NAMES, NAMES),
            (NAMES, {}),
            ({}, NAMES),
            (None, {**NAMES, "domain": "sd"}),
        ],
        ids=["the same", "switched off", "switched on, or recorded by an earlier release", "never reached"],
    )
    def test_passes(self, reached: dict[str, Any] | None, wanted: dict[str, Any]) -> None:
        assert self.refusals(reached, wanted) == []


class TestUploads:
    """WordPress's uploads are lost only with startEmpty."""

    ON_SECOND: ClassVar = {"kind": "volume", "server": "db2"}
    ON_NFS: ClassVar = {"kind": "nfs"}

    def refusals(self, reached: Any, identities: str, wanted: Any, **more: Any) -> list[str]:
        before = {**declared("aaa"), "uploads": reached} if reached else declared("aaa")
        began = {**before, "attempt": "1", "in_flux": []}
        news = {**declared(identities), "settled": {"topology": before, "attempt": "1"}, **more}
        news |= {"uploads": wanted} if wanted else {}
        return [failure.reason for failure in TopologyGuardProvider().check(began, news).failures]

    LEFT_BEHIND: ClassVar = [
        ("replaced", ON_SECOND, "aba", ON_SECOND, "replacing db2"),
        ("replaced, and switched off", ON_SECOND, "aba", None, "replacing db2"),
        ("removed, and switched off", {**ON_SECOND, "server": "db3"}, "aa", None, "removing db3"),
        (
            "removed",
            {**ON_SECOND, "server": "db3"},
            "aa",
            ON_SECOND,
            "removing db3 and wordpress.uploads.server db2 instead of db3",
        ),
        (
            "another server",
            ON_SECOND,
            "aaa",
            {**ON_SECOND, "server": "db1"},
            "wordpress.uploads.server db1 instead of db2",
        ),
        ("another place", ON_SECOND, "aaa", ON_NFS, "wordpress.uploads.kind nfs instead of volume"),
        ("on a server", ON_NFS, "aaa", ON_SECOND, "wordpress.uploads.kind volume instead of nfs"),
        ("from NFS to S3", ON_NFS, "aaa", {"kind": "s3"}, "wordpress.uploads.kind s3 instead of nfs"),
    ]

    @pytest.mark.parametrize(
        ("reached", "identities", "wanted", "description"),
        [case[1:] for case in LEFT_BEHIND],
        ids=[case[0] for case in LEFT_BEHIND],
    )
    def test_are_not_left_behind_unless_that_is_asked_for(
        self, reached: Any, identities: str, wanted: Any, description: str
    ) -> None:
        (message,) = self.refusals(reached, identities, wanted)
        assert message.startswith(f"{description} would leave the site without the files")
        assert "wordpress.uploads.startEmpty" in message
        assert self.refusals(reached, identities, wanted, start_empty=True) == []

    KEPT: ClassVar = [
        ("nothing changes", ON_SECOND, "aaa", ON_SECOND),
        ("another server is replaced", ON_SECOND, "baa", ON_SECOND),
        ("another server is removed", ON_SECOND, "aa", ON_SECOND),
        ("a server is added", ON_SECOND, "aaaaa", ON_SECOND),
        ("switched off", ON_SECOND, "aaa", None),
        ("switched on, or recorded by an earlier release", None, "baa", ON_SECOND),
        ("on no server, and one is replaced", ON_NFS, "baa", ON_NFS),
    ]

    @pytest.mark.parametrize(
        ("reached", "identities", "wanted"), [case[1:] for case in KEPT], ids=[case[0] for case in KEPT]
    )
    def test_do_not_block_other_changes(self, reached: Any, identities: str, wanted: Any) -> None:
        assert self.refusals(reached, identities, wanted) == []

    def test_a_larger_server_keeps_them(self) -> None:
        small, large = {"cpus": 2, "memory_mb": 4096}, {"cpus": 4, "memory_mb": 4096}
        before = {**declared("aaa"), "uploads": self.ON_SECOND}
        before["servers"][1]["shape"] = small
        news = {**declared("aaa"), "uploads": self.ON_SECOND}
        news["servers"][1]["shape"] = large
        news["settled"] = {"topology": before, "attempt": "1"}
        olds = {**before, "attempt": "1", "in_flux": []}
        assert TopologyGuardProvider().check(olds, news).failures == []

    def test_may_move_before_the_first_complete_deployment(self) -> None:
        olds = {**declared("aaa"), "uploads": self.ON_SECOND, "attempt": "1", "in_flux": []}
        news = {**declared("aba"), "uploads": self.ON_NFS}
        assert TopologyGuardProvider().check(olds, news).failures == []

    def test_the_permission_is_no_part_of_the_topology(self) -> None:
        inputs = TopologyGuardProvider().check({}, {**declared("aaa"), "uploads": self.ON_SECOND}).inputs
        again = TopologyGuardProvider().check(inputs, {**inputs, "start_empty": True}).inputs
        assert TopologyGuardProvider().diff("topology", inputs, again).changes is False


class TestTlsBetweenMembers:
    def refusals(
        self, reached: dict[str, Any] | None, wanted: str | None, **interrupted: str | None
    ) -> list[str]:
        began = {**declared("aaa"), **(reached or {}), "attempt": "1", "in_flux": [], **interrupted}
        news = {**declared("aaa"), "tls": wanted}
        if reached is not None:
            news["settled"] = {"topology": {**declared("aaa"), **reached}, "attempt": "1"}
        return [failure.reason for failure in TopologyGuardProvider().check(began, news).failures]

    @pytest.mark.parametrize(
        ("was", "wanted", "is_refused"),
        [
            (None, "optional", False),
            ("optional", "required", False),
            ("required", "optional", False),
            ("optional", None, False),
            ("required", "required", False),
            (None, "required", True),
            ("required", None, True),
        ],
    )
    def test_is_enabled_and_disabled_through_optional(
        self, was: str | None, wanted: str | None, *, is_refused: bool
    ) -> None:
        messages = self.refusals({"tls": was}, wanted)
        assert bool(messages) is is_refused
        assert all("set it to optional first" in message for message in messages)

    @pytest.mark.parametrize(
        ("broken_off", "wanted", "is_refused"),
        [
            ("required", None, True),
            (None, "required", True),
            ("required", "required", False),
            ("required", "optional", False),
            (None, "optional", False),
        ],
    )
    def test_an_interrupted_change_counts(
        self, broken_off: str | None, wanted: str | None, *, is_refused: bool
    ) -> None:
        """Some members already have the change, and could not reach those that are reverted."""
        assert bool(self.refusals({"tls": "optional"}, wanted, tls=broken_off)) is is_refused

    def test_any_change_passes_before_the_first_complete_deployment(self) -> None:
        assert self.refusals(None, "required") == []
