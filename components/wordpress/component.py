"""A WordPress site: replicas on the overlay network, reached through the load balancer of any server.

Replicas are stateless: keys, database and address come from the same files. Only uploads cannot go into the
database, so they are on NFS, on S3, or in a volume of one pinned replica, whose server is `files_server`.
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import pulumi

from components.galera import Cluster, SqlObjects, SqlObjectsArgs
from components.galera.tls import trusted_by_clients
from components.infrastructure import Infrastructure
from components.load_balancer import ALIAS as BALANCER
from components.load_balancer import WRITER_PORT, LoadBalancer, SitePlan
from components.swarm_file import SwarmFile
from components.swarm_service import Health, ReadinessCheck, SwarmService, SwarmServiceArgs, Volume
from components.wordpress.files import ENVIRONMENT, INSIDE, WEB_ROOT, DatabaseTrust, SiteFiles
from galera_swarm.settings import Settings
from galera_swarm.settings.model.database import DatabaseSchema, DatabaseUser, Grant
from galera_swarm.settings.model.wordpress import WordPress
from galera_swarm.settings.stored import State
from providers.ssh import SshInputs
from providers.wordpress import InstalledSite, InstalledSiteArgs

_UPLOADS = f"{WEB_ROOT}/wp-content/uploads"
#: The service of the stateless replicas, that of the replica with the uploads, and the DNS alias of both.
SERVICE, FILES_SERVICE, ALIAS = "wordpress", "wordpress-files", "wordpress-replicas"


@dataclass(frozen=True, kw_only=True)
class WordPressArgs:
    """The site's configuration and placement.

    addresses: the `host:port` values that the site answers to if it has no `url`.
    database_password: of the site's own user. servers, managers: SSH to them. trust: set if the site uses TLS
    to the database. volumes: the options of the uploads volume that was last deployed, by its name.
    """

    site: WordPress
    image: pulumi.Input[str]
    network_id: pulumi.Input[str]
    search_domains: Sequence[str] = ()
    addresses: pulumi.Input[Sequence[str]]
    files_server: str
    database_password: pulumi.Input[str]
    servers: Sequence[SshInputs]
    managers: Sequence[SshInputs]
    trust: DatabaseTrust | None = None
    volumes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)


class WordPressSite(pulumi.ComponentResource):
    """The replicas. Ready when the site is installed and answers on every server."""

    admin_password: pulumi.Output[str]
    """Password of the first administrator as it was at the installation, a secret."""
    installed: InstalledSite
    """The resource that installs the site and checks that it answers."""
    local_uploads: tuple[str, str] | None = None
    """The server and the name of the uploads volume, unless the uploads are on NFS or S3."""

    def __init__(self, name: str, args: WordPressArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:wordpress:Site", name, None, opts)
        self._name, self._args = name, args
        self._files = SiteFiles(name, args.site, parent=self)
        given = args.site.admin_password
        self.admin_password = (
            self._files.password("admin-password")
            if given is None
            else pulumi.Output.secret(given.get_secret_value())
        )
        services = self._services()
        self.installed = InstalledSite(
            f"{name}-installed",
            InstalledSiteArgs(
                servers=args.servers,
                managers=args.managers,
                services=replicas_of(args.site),
                port=args.site.port,
                title=args.site.title,
                admin_user=args.site.admin_user,
                admin_email=args.site.admin_email,
                admin_password=self.admin_password,
                triggers=[part for service in services for part in (service.service_id, service.spec_digest)],
            ),
            pulumi.ResourceOptions(parent=self, depends_on=services),
        )
        self.register_outputs({"version": self.installed.version})

    def _services(self) -> list[SwarmService]:
        """Declare the services. If there are two, the second waits until the first runs again, so that even a
        broken change never takes down all replicas at once."""
        uploads, files = (
            self._args.site.uploads,
            self._files.every_replica(
                database_host=f"{BALANCER}:{WRITER_PORT}",
                database_password=self._args.database_password,
                addresses=self._args.addresses,
                files_server=self._args.files_server,
                trust=self._args.trust,
            ),
        )
        counts = replicas_of(self._args.site)
        if uploads.kind == "nfs":
            options = {
                "type": "nfs",
                "o": f"addr={uploads.nfs_server},rw,{uploads.nfs_options}",
                "device": f":{uploads.nfs_path}",
            }
            return [self._service(SERVICE, counts[SERVICE], files, volumes=[self._volume(options)])]
        if uploads.kind == "s3":
            plugin = self._files.must_use("uploads-on-s3.php")
            return [self._service(SERVICE, counts[SERVICE], [*files, plugin])]
        volume = self._volume({})
        self.local_uploads = self._args.files_server, volume.name
        files_replica = self._service(
            FILES_SERVICE,
            counts[FILES_SERVICE],
            files,
            server=self._args.files_server,
            volumes=[volume],
        )
        no_uploads = self._files.must_use("uploads-elsewhere.php")
        others = self._service(
            SERVICE,
            counts[SERVICE],
            [*files, no_uploads],
            avoids=self._args.files_server if len(self._args.servers) > 1 else None,
            after=[files_replica],
        )
        return [files_replica, others]

    def _volume(self, options: Mapping[str, str]) -> Volume:
        """Return the uploads volume. Docker keeps a volume's first options, so other options need another
        name.

        A deployed volume keeps its name. Releases up to 0.5.0 gave an NFS volume the plain name too. That
        volume stays on the servers, so all later ones of such a stack are marked as new.
        """
        name, deployed = f"{self._name}-uploads", self._args.volumes
        if deployed.get(name) or any(former.startswith(f"{name}-new") for former in deployed):
            name += "-new"
        if options:
            name += f"-{hashlib.sha256(json.dumps(options, sort_keys=True).encode()).hexdigest()[:8]}"
        name = next(
            (former for former, former_options in deployed.items() if former_options == options), name
        )
        return Volume(name=name, target=_UPLOADS, options=options)

    def _service(
        self,
        service: str,
        replicas: int,
        files: Sequence[SwarmFile],
        *,
        server: str | None = None,
        avoids: str | None = None,
        volumes: Sequence[Volume] = (),
        after: Sequence[pulumi.Resource] = (),
    ) -> SwarmService:
        args = self._args
        return SwarmService(
            service,
            SwarmServiceArgs(
                service_name=service,
                image=args.image,
                command=[f"{INSIDE}/start"],
                env=ENVIRONMENT,
                server=server,
                avoids=avoids,
                replicas=replicas,
                network_id=args.network_id,
                search_domains=args.search_domains,
                aliases=[ALIAS],
                files=files,
                volumes=volumes,
                remounts=service == SERVICE,
                # The image copies WordPress before Apache starts, which is slow on a busy server.
                health=Health(command=[f"{INSIDE}/health"], start_period="5m"),
                memory_mb=args.site.memory_mb,
                readiness=ReadinessCheck(managers=args.managers),
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(after)),
        )


def _host_header(address: str, port: int) -> str:
    """Return the Host header that a browser sends."""
    return address if port == 80 else f"{address}:{port}"


def replicas_of(site: WordPress) -> dict[str, int]:
    """Return the number of replicas, by service name."""
    if site.uploads.kind == "volume":
        return {FILES_SERVICE: 1, SERVICE: site.replicas - 1}
    return {SERVICE: site.replicas}


def site_plan(settings: Settings) -> SitePlan | None:
    """Return the load balancer's view of the site; None if WordPress is disabled."""
    site = settings.wordpress
    if not site.enabled:
        return None
    if site.uploads.kind == "volume":
        return SitePlan(replicas_name=SERVICE, replicas=site.replicas, files_name=FILES_SERVICE)
    return SitePlan(replicas_name=ALIAS, replicas=site.replicas)


def kept_uploads(settings: Settings) -> dict[str, str]:
    """Return the uploads' `kind`, and for a volume its `server`, for the topology guard.

    Empty if disabled.
    """
    uploads = settings.wordpress.uploads
    if not settings.wordpress.enabled or uploads.kind is None:
        return {}
    return {"kind": uploads.kind} | (
        {"server": _uploads_server(settings)} if uploads.kind == "volume" else {}
    )


def _uploads_server(settings: Settings) -> str:
    """Return the server with the uploads volume."""
    return settings.wordpress.uploads.server or settings.servers[0].name


def declare_wordpress(infra: Infrastructure, galera: Cluster, balancer: LoadBalancer) -> WordPressSite:
    """Declare the site, its database and its user, after the load balancer through which it connects."""
    settings, site = infra.settings, infra.settings.wordpress
    sql = _database_of(infra, galera)
    private = [server.private_ip for server in infra.servers]
    public = [server.public_ip for server in infra.servers] if site.public else []
    wordpress = WordPressSite(
        "wordpress",
        WordPressArgs(
            site=site,
            image=infra.pinned("wordpress", site.image),
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            addresses=[]
            if site.url
            else pulumi.Output.all(*private, *public).apply(
                lambda known: [_host_header(address, site.port) for address in known if address]
            ),
            files_server=_uploads_server(settings),
            database_password=sql.passwords[f"{site.database}@%"],
            servers=[server.ssh for server in infra.servers],
            managers=infra.managers,
            trust=_trust(infra),
            volumes=State(settings.deployed).last("wordpress").get("volumes", {}),
        ),
        pulumi.ResourceOptions.merge(infra.on_swarm, pulumi.ResourceOptions(depends_on=[balancer, sql])),
    )
    _export(infra, wordpress)
    return wordpress


def _database_of(infra: Infrastructure, galera: Cluster) -> SqlObjects:
    """Return the site's own database, and its user."""
    settings, site = infra.settings, infra.settings.wordpress
    return SqlObjects(
        "wordpress-sql",
        SqlObjectsArgs(
            cluster=galera,
            databases=[DatabaseSchema(name=site.database)],
            users=[
                DatabaseUser(
                    name=site.database, grants=(Grant(on=f"{site.database}.*", privileges=site.privileges),)
                )
            ],
            servers=[server.ssh for server in infra.servers[: len(settings.members)]],
            port=settings.member_port,
            root_password=galera.root_password,
            flavor=settings.database.flavor,
        ),
        pulumi.ResourceOptions(depends_on=[galera]),
    )


def _trust(infra: Infrastructure) -> DatabaseTrust | None:
    """Return the site's TLS to the database.

    It verifies only if the user asks, since an expiry then takes it down.
    """
    tls = infra.settings.database.tls
    if tls.is_required_by_user:
        return DatabaseTrust(verifies=True, authority=trusted_by_clients(infra))
    return DatabaseTrust(verifies=False) if "required" in (tls.clients, tls.members) else None


def _export(infra: Infrastructure, wordpress: WordPressSite) -> None:
    settings, site = infra.settings, infra.settings.wordpress
    pulumi.export(
        "wordpress",
        {
            "version": wordpress.installed.version,
            "url": site.url,
            "adminUser": site.admin_user,
            "uploads": site.uploads.kind,
            "endpoints": pulumi.Output.all(*[server.private_ip for server in infra.servers]).apply(
                lambda known: [
                    {"server": server.name, "host": address, "port": site.port}
                    for server, address in zip(settings.servers, known, strict=True)
                ]
            ),
        },
    )
    pulumi.export("wordpressAdminPassword", pulumi.Output.secret(wordpress.admin_password))
