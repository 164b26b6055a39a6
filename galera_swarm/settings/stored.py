"""Describes where and how each service stores its data, both in the state and in the settings.

`State.running` and `wanted` return the same facts, which settings/data_changes.py compares to find losses.
The deployed side is read from the services and their files, which the states of all releases contain, also
after an interrupted run. Only the services that are switched off need a record of their own.
"""

import base64
import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.settings import changes, running
from galera_swarm.settings.model import Settings, monitoring_place

#: The facts of one section, as JSON. A missing fact is unknown.
Facts = dict[str, Any]

_SERVICE = "docker:index/service:Service"
#: The resources whose outputs `State` is asked for besides the services', by the end of their URN.
RESOURCE_URNS = re.compile(
    r"(:Revisions::.*|:AbsentMembers::.*|:JoinedNode::.*|HomogeneousCluster\$.*:SyncedMember::.*-synced"
    r"|:DatabaseUser::.*|:WorkingConsul::.*|:ServiceConfig::wordpress-site-json"
    r"|:Command::.*-(settings|preparation)|:Secret::(.*-conf|backup-place))$"
)
_KEEP = ("last", "daily", "weekly", "monthly")


class State:
    """The deployed resources (`settings/deployed.py`), by type and logical name."""

    def __init__(self, resources: Sequence[Mapping[str, Any]]) -> None:
        self.resources = resources
        self._by_type: dict[str, Mapping[str, Mapping[str, Any]]] = {}

    def all(self, type_: str) -> dict[str, Mapping[str, Any]]:
        """Return the outputs of each resource whose type ends like this."""
        if type_ not in self._by_type:
            found = (resource for resource in self.resources if resource["type"].endswith(type_))
            self._by_type[type_] = {each["urn"].rpartition("::")[2]: each["outputs"] for each in found}
        return dict(self._by_type[type_])

    def container(self, service: str) -> Mapping[str, Any]:
        """Return a service's container spec; empty if it is not deployed."""
        return (self.all(_SERVICE).get(service, {}).get("taskSpec") or {}).get("containerSpec") or {}

    def file(self, name: str) -> str:
        """Return the content of a Docker config or secret."""
        outputs = (self.all(":Secret") | self.all(":ServiceConfig")).get(name, {})
        return base64.b64decode(outputs.get("data") or "").decode()

    def is_unused(self, secret: str, service: str) -> bool:
        """Return whether a run stopped after it had replaced a Docker secret, and before it updated the
        service.
        """
        name = self.all(":Secret").get(secret, {}).get("name")
        mounted = [entry.get("secretName") for entry in self.container(service).get("secrets") or ()]
        return bool(name and mounted) and name not in mounted

    def spec_digest(self, service: str) -> str | None:
        """Return the digest of a service's deployed spec.

        Release 0.1.0 has it only in the readiness checks, as their second trigger.
        """
        if revisions := self.all(":Revisions").get(f"{service}-revisions"):
            return str(revisions["now"]["spec"])
        checks = (self.all(":SyncedMember") | self.all(":JoinedNode")).values()
        return next(
            (check["triggers"][1] for check in checks if service == check.get("service", check.get("node"))),
            None,
        )

    def restart_key(self, server: str) -> str:
        """Return a digest of the settings with which a server's Docker daemon was started."""
        return script_answer(str(self.all(":Command").get(f"{server}-settings", {}).get("stdout") or ""))

    @property
    def switched_off(self) -> dict[str, Facts]:
        """Return the last facts of the sections that were off in the last complete deployment."""
        record = next(iter(self.all(changes.RECORD).values()), {})
        return dict(json.loads(record.get("switchedOff") or "{}"))

    @property
    def running(self) -> dict[str, Facts]:
        """Return the facts of each section that may hold data.

        A service that never became ready holds none.
        """
        readers = {
            "database": (self.all(":ClusterBirth"), _database),
            "etcd": (self.all(":EtcdMember"), lambda _: {}),
            "consul": (self.all(":WorkingConsul"), _consul),
            "aerospike": (self.all(":JoinedNode"), _aerospike),
            "wordpress": (self.all(":InstalledSite"), _wordpress),
            "backup": (self.file("backup-place"), _backup),
            "monitoring": (self.container("monitoring"), _monitoring),
            "monitoring.grafana": (self.container("monitoring-grafana"), lambda _: {}),
        }
        return {section: read(self) for section, (is_there, read) in readers.items() if is_there}

    def last(self, section: str) -> Facts:
        """Return a section's facts when it last ran; empty if it never did."""
        return (self.switched_off | self.running).get(section, {})


def wanted(settings: Settings) -> dict[str, Facts]:
    """Return the facts of each enabled section, in the form of `State.running`."""
    database, site, store = settings.database, settings.wordpress, settings.backup.to
    monitoring, uploads, first = settings.monitoring, site.uploads, settings.servers[0].name
    places = {
        "volume": uploads.server or first,
        "nfs": _place(f"{uploads.nfs_server}:{uploads.nfs_path}"),
        "s3": _place(f"{uploads.s3_endpoint or ''}/{uploads.s3_bucket}"),
    }
    directory = f"{store.server or first}:{store.path}"
    repository = f"{store.endpoint}/{store.bucket}/{store.prefix}" if store.kind == "s3" else directory
    namespaces = settings.aerospike.effective_namespaces
    found: dict[str, Facts] = {
        "database": {
            "storage": database.storage,
            "members": len(settings.members),
            "etcd": database.mode == "homogeneous" and settings.etcd.enabled,
            "absent": list(database.absent),
        },
        "etcd": {},
        "consul": {"images": [settings.consul.image.partition("@")[0]]},
        "aerospike": {
            "clusterName": settings.aerospike.cluster_name,
            "namespaces": {
                namespace.name: namespace.model_dump(by_alias=True, exclude={"name"})
                for namespace in namespaces
            },
        },
        "wordpress": {
            "database": site.database,
            "kind": uploads.kind,
            "place": places.get(uploads.kind or ""),
        },
        "backup": {"to": _place(repository), **settings.backup.keep.model_dump()},
        "monitoring": {
            "server": monitoring_place(settings.config),
            **monitoring.values("keep_days", "keep_gb"),
        },
    }
    enabled = {section: found[section] for section in ("database", *settings.services) if section in found}
    return enabled | ({"monitoring.grafana": {}} if monitoring.enabled and monitoring.grafana.enabled else {})


def _place(text: str) -> str:
    """Return a path or URL without the slashes that make no difference."""
    return re.sub("(?<!:)/+", "/", text).strip("/")


def _database(state: State) -> Facts:
    cluster = next(iter(state.all(":HomogeneousCluster")), "")
    environment = state.container(cluster).get("env") or {}
    return {
        "storage": environment.get("GALERA_STORAGE", "persistent"),
        "members": sum(name.endswith("-synced") for name in state.all(":SyncedMember")),
        "etcd": "GALERA_ETCD" in environment,
        "absent": [
            name for outputs in state.all(":AbsentMembers").values() for name in outputs.get("absent") or ()
        ],
    }


def _consul(state: State) -> Facts:
    agents = [state.container(name.removesuffix("-working")) for name in state.all(":WorkingAgent")]
    return {"images": sorted({agent["image"].partition("@")[0] for agent in agents if agent})}


def namespaces_in(conf: str) -> dict[str, Facts]:
    """Return the facts of each namespace in an aerospike.conf."""
    namespaces = {}
    for name, body in re.findall(r"^namespace (\S+) \{(.*?)^\}", conf, re.MULTILINE | re.DOTALL):
        options = dict(re.findall(r"([a-z-]+) (\S+)", body))
        namespaces[name] = {
            "storage": options["storage-engine"],
            "sizeMb": int((options.get("filesize") or options["data-size"]).removesuffix("M")),
            "replicationFactor": int(options["replication-factor"]),
            "defaultTtlSeconds": int(options.get("default-ttl", 0)),
        }
    return namespaces


def _aerospike(state: State) -> Facts:
    nodes = [name.removesuffix("-joined") for name in state.all(":JoinedNode")]
    conf = next(filter(None, (state.file(f"{node}-conf") for node in sorted(nodes))), "")
    namespaces = namespaces_in(conf)
    mounts = [mount["source"] for node in nodes for mount in state.container(node).get("mounts") or ()]
    return {
        "clusterName": nodes[0].rpartition("-")[0],
        "namespaces": namespaces,
        "expiresAll": conf.count("nsup-period") == len(namespaces),
        "hasMetadataVolume": any(mount.endswith("-metadata") for mount in mounts),
    }


def _wordpress(state: State) -> Facts:
    site = json.loads(state.file("wordpress-site-json") or "{}")
    volumes = {
        mount["source"]: (mount.get("volumeOptions") or {}).get("driverOptions") or {}
        for service in ("wordpress", "wordpress-files")
        for mount in state.container(service).get("mounts") or ()
        if mount.get("source")
    }
    found = {"database": site.get("database"), "volumes": volumes}
    if bucket := site.get("s3"):
        return found | {"kind": "s3", "place": _place(f"{bucket['endpoint']}/{bucket['bucket']}")}
    if site.get("uploads"):
        return found | {"kind": "volume", "place": site["uploads"]}
    if options := next(filter(None, volumes.values()), None):
        server = options["o"].partition(",")[0].removeprefix("addr=")
        return found | {"kind": "nfs", "place": _place(server + options["device"])}
    return found


def _backup(state: State) -> Facts:
    agents = [state.container(name) for name in state.all(_SERVICE) if re.fullmatch(r"backup-\d+", name)]
    keep = next((agent["env"].get("BACKUP_KEEP", "") for agent in agents if agent.get("env")), "")
    # Release 0.2.0 wrote restic's options.
    counts = re.findall(r"--keep-(\w+)=(\d+)", keep) or zip(_KEEP, re.findall(r"\d+", keep), strict=False)
    place = state.file("backup-place").partition(" ")[2]
    return {"to": _place(place), **{name: int(count) for name, count in counts}}


def _monitoring(state: State) -> Facts:
    limits = re.findall(r"tsdb\.retention\.(time|size)=(\d+)", str(state.container("monitoring")))
    return {
        "server": running.prometheus_server(state.resources),
        **{"keepDays" if name == "time" else "keepGb": int(value) for name, value in limits},
    }


def script_answer(stdout: str) -> str:
    """Return the restart key or UUID that ends a host script's output, without the login's own output."""
    found = re.search(r"([0-9a-f]{16}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})$", stdout.strip())
    return found[0] if found else stdout.strip()
