"""Preflight checks that compare the reachable servers with each other and with the stack's records.

A server is claimed if it has the file by which the stack marks it as its own, with the recorded ID. Any other
listed server is new, and gets every check. `thorough`, as for `galera-swarm doctor`, checks all servers.
A `Contact` is an SSH session with the server's facts, an entry is its item in `servers.existing`, and a
record is what `Group.surveyed` returned for it in the last deployment. survey.py is the caller.

A server is either existing, which the user has listed, or ordered, which the stack has bought from the cloud.
Ordered servers have no entries, and are checked only by `doctor`.
"""

import hashlib
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import ip_address
from typing import Any

from components.host import DiskPlan
from components.preflight import docker_rules, hardware, images, lost, reach, rules, virtual_ip
from components.preflight.contact import (
    Contact,
)
from components.server_plan import host_plan
from galera_swarm.settings import Settings, sizing
from galera_swarm.settings.checks.names import is_address
from galera_swarm.settings.existing import order_of
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.ports import ports_of
from providers.server_checks import Finding
from providers.ssh import Login

DEFAULT_MTU = 1500


@dataclass(frozen=True, kw_only=True)
class Surveyed:
    """One server as the program declares it.

    server_id: a number, as text. It stays for as long as the machine carries the stack's claim with it.
    record: the same and more, for the next run.
    """

    login: Login
    server_id: str
    private_ip: str
    record: Mapping[str, Any]

    @property
    def public_ip(self) -> str:
        """Return the SSH address, unless it is a host name or a private address."""
        address = self.login.address
        if not is_address(address) or ip_address(address).is_loopback or self.login.jump:
            return ""
        return address if address != self.private_ip or ip_address(address).is_global else ""


def disk_of(settings: Settings, name: str) -> DiskPlan:
    """Return the data disk of one server; none for a server that was removed from the list."""
    plans = (host_plan(settings, server).disk for server in settings.servers if server.name == name)
    return next(plans, DiskPlan(filesystem="none"))


class Group:
    """The servers that answered, beside what the stack has recorded.

    hardware: each existing server's memory, cores and disk, by which the members are sized. mtu: of the
    network between the servers.
    """

    def __init__(
        self,
        settings: Settings,
        contacts: Sequence[Contact],
        entries: Mapping[str, ExistingServer],
        private_ips: Mapping[str, str] | None = None,
    ) -> None:
        """Sort the servers into new and claimed ones, and derive their addresses, sizes and MTU.

        For ordered servers, `entries` is empty and `private_ips` has the cloud's addresses. `kept` is the
        recorded hardware of the servers that are still listed. `_sizes` are the members' sizing variables for
        the present hardware, and `_sizes_before` those for the recorded one.
        """
        self._settings, self._entries, self._records = settings, entries, settings.records
        self._contacts = {contact.name: contact for contact in contacts}
        self._new = [contact.name for contact in contacts if entries and not self._is_claimed(contact)]
        self._ips = private_ips or {contact.name: self._private_ip(contact) for contact in contacts}
        kept = {name: hardware.recorded(record) for name, record in self._records.items() if name in entries}
        self.hardware = dict(kept)
        for contact in contacts if entries else ():
            before = None if contact.name in self._new else self.hardware[contact.name]
            self.hardware[contact.name] = hardware.to_size_by(contact, before, settings)
        self._sizes, self._sizes_before = (
            sizing.environment(settings.config, hardware) for hardware in (self.hardware, kept)
        )
        links = [
            at.mtu
            for contact in contacts
            for at in contact.facts.addresses
            if at.ip == self._ips[contact.name]
        ]
        recorded = next((int(record["mtu"]) for record in self._records.values()), None)
        # The overlay network cannot be changed under a running cluster, so the first measurement stays.
        self.mtu = settings.network.mtu or recorded or min([DEFAULT_MTU, *links])

    @property
    def staying(self) -> list[Contact]:
        """Return the machines that the stack runs on already."""
        return [contact for contact in self._contacts.values() if self._is_claimed(contact)]

    @property
    def new(self) -> list[Contact]:
        """Return the listed machines that the stack has not claimed yet."""
        return [self._contacts[name] for name in self._new]

    def findings(self, *, thorough: bool) -> list[Finding]:
        """Run all checks that apply, and return their problems and warnings.

        `lost.returned` reports a manager that has come back after the swarm was rebuilt without it.
        """
        found, twins = [], []
        for server in self._contacts.values():
            if twin := self._twin(server):
                found.append(twin)
                twins.append(server)
            else:
                found += self._of_server(server, thorough=thorough)
        found += lost.returned(self.staying, self._settings)
        found += images.unpullable(
            [*self._contacts.values()], self._settings, all_on=self._contacts if thorough else self._new
        )
        if not thorough and not self._new:
            return found
        usable = [
            contact for contact in self._contacts.values() if contact not in twins and self._ips[contact.name]
        ]
        found += docker_rules.encryption(usable, self._settings)
        found += reach.for_each(usable, lambda source: self._reach(source, usable, thorough=thorough))
        if thorough:
            found += reach.overlay(
                [contact for contact in usable if contact.name not in self._new], self._settings
            )
            found += virtual_ip.findings(usable, self._ips, self._settings)
        return found

    def surveyed(self, name: str) -> Surveyed:
        """Return the surveyed values, or the recorded ones for a server that is down.

        In the record, `ports` are those that the stack opens there, and `order` lists all servers' names by
        their numbers.
        """
        server, before = self._contacts.get(name), self._records.get(name, {})
        login = server.login if server else Login.from_output(before["login"])
        private_ip = self._ips[name] if server else before["privateIp"]
        server_id = before.get("serverId", "")
        if server and (name in self._new or private_ip != before["privateIp"]):
            server_id = _new_id(server, private_ip, server_id)
        # A disk that is missing at a reboot must not make host preparation run again.
        is_measured = server and (name in self._new or server.facts.one("disk") == "mounted")
        mounts = _encrypted_mounts(server, before.get("encryptedMounts"))
        record = {
            "login": login.as_output(),
            "serverId": server_id,
            "privateIp": private_ip,
            **hardware.record(self.hardware[name], self._settings),
            "mtu": self.mtu,
            "dataDisk": self._entries[name].data_disk or "",
            "diskGb": server.facts.disk_gb if server and is_measured else before.get("diskGb"),
            **({"encryptedMounts": mounts} if mounts else {}),
            "ports": [str(port) for port in ports_of(self._settings.config, name)],
            "order": order_of(self._settings.config),
        }
        return Surveyed(login=login, server_id=server_id, private_ip=private_ip, record=record)

    def _is_claimed(self, server: Contact) -> bool:
        record = self._records.get(server.name)
        return record is not None and server.facts.claim.get("id") == record["serverId"]

    def _private_ip(self, server: Contact) -> str:
        """Return the private address.

        That is the entry's, or the recorded one, or the one at which SSH arrived (`arrival`), or the server's
        only one. The result is empty if the server has no suitable one, or several that are equally suitable.
        """
        own = [address.ip for address in server.facts.addresses]
        if given := self._entries[server.name].private_ip:
            return given if given in own else ""
        recorded = self._records[server.name]["privateIp"] if self._is_claimed(server) else ""
        return next((ip for ip in (recorded, server.arrival) if ip in own), own[0] if len(own) == 1 else "")

    def _twin(self, server: Contact) -> Finding | None:
        """Report a machine that is listed twice. The entry that the stack already uses is kept."""
        for other in sorted(self._contacts.values(), key=lambda contact: contact.name in self._new):
            if other is server:
                break
            if other.facts.one("instance") == server.facts.one("instance"):
                return Finding(
                    server.name, "list", f"it is the same machine as {other.name}", "list each machine once"
                )
            if self._ips[server.name] and self._ips[other.name] == self._ips[server.name]:
                problem = f"it has the address {self._ips[server.name]}, as {other.name} has"
                return Finding(server.name, "list", problem, "set privateIp to addresses in one network")
        return None

    def _of_server(self, server: Contact, *, thorough: bool) -> Iterator[Finding]:
        """Yield one server's findings. Unless `thorough`, a claimed server gets only a few of the checks."""
        settings, name, is_new = self._settings, server.name, server.name in self._new
        if not self._ips[name] and "ip" not in server.facts.all("lacks"):
            own = ", ".join(address.ip for address in server.facts.addresses) or "none"
            given = self._entries[name].private_ip
            problem = (
                f"privateIp {given} is on none of its interfaces"
                if given
                else "its private address is unclear"
            )
            yield Finding(name, "address", problem, f"set privateIp to one of its addresses ({own})")
        yield from server.findings
        yield from rules.host_keys(server, is_new=is_new)
        if locked := rules.locked_disk(server):
            yield locked
            return  # the other checks would judge the empty mount point
        members = sum(member.server.name == name for member in settings.members)
        yield from hardware.room(server, self._sizes, {} if is_new else self._sizes_before, members)
        if is_new or thorough:
            yield from rules.system(server, is_new=is_new)
            yield from rules.memory(
                server, int(self._sizes["GALERA_BUFFER_POOL_MB"]), settings, is_new=is_new
            )
            yield from docker_rules.engine(server, settings, is_new=is_new)
        if is_new:
            yield from rules.ownership(server, settings.first_name)
            yield from rules.data_disk(server, disk_of(settings, name))
            yield from rules.unmounted(server, disk_of(settings, name))
            yield from rules.ports(server, [] if server.facts.claim else ports_of(settings.config, name))
            yield from rules.routes(server, settings)
            if members and settings.database.flavor == "mariadb" and not server.facts.claim:
                yield from rules.members_account(server)
            if not self._entries[name].private_ip:
                yield from rules.public_by_default(server, self._ips[name], settings)
            yield from rules.suitability(server, self._ips[name], settings)
            return
        if record := self._records.get(name):
            yield from rules.unchanged(server, record, disk_of(settings, name))
            yield from rules.unguarded(server) if thorough else ()
            if thorough or settings.database.auto_size is not False:
                yield from hardware.changed(server, record, settings)
            yield from rules.ports(
                server, [port for port in ports_of(settings.config, name) if str(port) not in record["ports"]]
            )
        if thorough:
            yield from rules.shared_users(server)

    def _reach(self, source: Contact, usable: Sequence[Contact], *, thorough: bool) -> list[Finding]:
        """Test the paths from one server to the others, and to the image registries.

        `closed` are the servers whose firewall, which a stack has set up, does not admit this new server yet.
        """
        is_new = source.name in self._new
        others = [
            contact
            for contact in usable
            if contact is not source and (thorough or is_new or contact.name in self._new)
        ]
        closed = [contact.name for contact in others if contact.facts.claim] if is_new else []
        found = reach.paths(
            source,
            {contact: self._ips[contact.name] for contact in others},
            self.mtu,
            self._settings,
            skip_ports=closed,
        )
        return found + (reach.registries(source, self._settings) if is_new or thorough else [])


def _encrypted_mounts(server: Contact | None, before: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
    """Return the encrypted mounts to record.

    Docker must wait for them at boot, and a mount for which that is not set up is `unguarded`. `version` then
    rises, so that `up` sees a change and sets the wait up again.
    """
    if server is None:
        return before
    paths = list(server.facts.all("encrypted-mount"))
    version = int(before["version"] if before else 0) + bool(server.facts.all("unguarded-mount"))
    return {"paths": paths, "version": version} if paths else None


def _new_id(server: Contact, private_ip: str, former: str) -> str:
    """Return a nine-digit ID that preview and `up` agree on, and that differs from this name's former ID."""
    seed = json.dumps([server.name, server.login.host_key, server.facts.one("machine"), private_ip, former])
    return str(10**8 + int(hashlib.sha256(seed.encode()).hexdigest(), 16) % (9 * 10**8))
