"""A file inside a service's containers: a Docker config, or a Docker secret.

Configs and secrets are immutable, so the name includes the content's digest: new content is a new object,
which the service switches to before the old one is deleted.
"""

import asyncio
import base64
import hashlib
import hmac
from dataclasses import dataclass
from functools import cache
from typing import cast

import pulumi
import pulumi_docker as docker


@dataclass(frozen=True, kw_only=True)
class SwarmFileArgs:
    """What the file is and where it appears.

    path: absolute path inside the container.
    content: the text; a pulumi secret where `salt` is given.
    mode: permission bits inside the container, such as 0o444.
    salt: makes the file a Docker secret. The digest in its name is keyed with it, so that a name seen in
        `docker secret ls` reveals nothing about a short password.
    owner: uid and gid (one number for both) that own the file inside the container.
    """

    path: str
    content: pulumi.Input[str]
    mode: int = 0o444
    salt: pulumi.Input[str] | None = None
    owner: int = 0


class SwarmFile(pulumi.ComponentResource):
    """One Docker config or secret, named after its content."""

    path: str
    mode: int
    owner: int
    is_secret: bool
    object_id: pulumi.Output[str]
    object_name: pulumi.Output[str]

    def __init__(self, name: str, args: SwarmFileArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:swarm:File", name, None, opts)
        self.path, self.mode, self.owner = args.path, args.mode, args.owner
        self.is_secret = args.salt is not None
        content = _without_dependencies(pulumi.Output.from_input(args.content))
        data = content.apply(_encoded)
        # Explicit, because the provider would otherwise delete a resource with a fixed name before replacing
        # it.
        child = pulumi.ResourceOptions(parent=self, delete_before_replace=False)
        resource: docker.Secret | docker.ServiceConfig
        if args.salt is None:
            resource = docker.ServiceConfig(
                name, data=data, name=content.apply(lambda text: _named(name, text, salt="")), opts=child
            )
        else:
            label = pulumi.Output.all(content, args.salt).apply(lambda both: _named(name, both[0], both[1]))
            secret_data: pulumi.Output[str] = pulumi.Output.secret(data)
            resource = docker.Secret(name, data=secret_data, name=pulumi.Output.unsecret(label), opts=child)
        self.object_id, self.object_name = resource.id, resource.name
        self.register_outputs({"object_name": self.object_name})


def _without_dependencies(content: pulumi.Output[str]) -> pulumi.Output[str]:
    """Return the same content, without its dependencies on other resources.

    A server is replaced by deleting it first, and Pulumi then also deletes whatever an unknown property of it
    would replace. That would include a config or secret, but not its service, which is only updated. Docker
    refuses to delete an object in use, so this run and every later one would fail. Without dependencies, the
    new object is created once its content is known, and the old one is deleted after the service's update.
    """

    async def value() -> str:
        return cast(str, await content.future(with_unknowns=True))

    start = asyncio.ensure_future
    return pulumi.Output(set(), start(value()), start(content.is_known()), start(content.is_secret()))


@cache
def _encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


@cache
def _named(name: str, text: str, salt: str) -> str:
    """Return the name with a digest of the content.

    Docker allows 64 characters, of which the digest takes 12.
    """
    digest = hmac.new(salt.encode(), text.encode(), hashlib.sha256).hexdigest()[:12]
    return f"{name[:51]}-{digest}"
