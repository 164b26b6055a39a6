"""A check that the cloud's API accepts the credentials. The program passes it to `settings.load`."""

from collections.abc import Iterator

from galera_swarm.settings import Problem
from galera_swarm.settings.checks import Check, Context
from galera_swarm.settings.problems import show
from providers.softlayer.preflight import preflight


def answers(context: Context) -> Iterator[Problem]:
    """Call the API once, unless the stack lists existing servers. Transient failures are not reported."""
    if context.listed:
        return
    cloud = context.config.cloud
    trouble = preflight(cloud.endpoint, cloud.username, cloud.api_key.get_secret_value())
    if trouble is not None:
        key, text = trouble
        shown = show(cloud.endpoint) if key == "cloud.endpoint" else None
        yield Problem(key=key, text=text, value=shown)


CLOUD_ACCOUNT = Check(reads=("cloud.endpoint", "cloud.username", "cloud.apiKey"), find=answers)
