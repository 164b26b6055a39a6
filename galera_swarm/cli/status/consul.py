"""The Consul part of `galera-swarm status`. `VIEW` says how to query each agent and show the answers."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from galera_swarm.cli.client.outputs import Consul, Outputs
from galera_swarm.cli.status.view import TlsEndpoint, View
from galera_swarm.workstation.terminal.layout import Table
from providers.consul import ConsulError
from providers.consul.api import Api
from providers.ssh import Session


@dataclass(frozen=True, kw_only=True)
class AgentNow:
    """One agent's view: the leader's address (empty without one), and the number of voters."""

    server: str
    answers: bool
    leader: str = ""
    voters: int = 0


def ask_agent(session: Session, hostname: str, port: int) -> AgentNow:
    """Query the agent on one server, without a token."""
    api = Api(session, port)
    try:
        return AgentNow(server=hostname, answers=True, leader=api.leader(), voters=len(api.peers()))
    except ConsulError:
        return AgentNow(server=hostname, answers=False)


def http_ports(outputs: Outputs) -> dict[str, int]:
    """Return the local API port of each server's agent; empty while Consul is off."""
    consul = outputs.get("consul") or {}
    return {endpoint["server"]: int(consul["httpPort"]) for endpoint in consul.get("endpoints", ())}


def consul_tls_endpoints(outputs: Outputs) -> Iterator[tuple[str, TlsEndpoint]]:
    """Yield the API of each agent."""
    for endpoint in outputs.get("consul", {}).get("endpoints", ()):
        yield endpoint["server"], ("consul", endpoint["host"], int(endpoint["port"]))


def consul_table(consul: Consul, agents: Sequence[AgentNow]) -> Table:
    """Return one line for each agent."""
    table = Table(
        "CONSUL", "ROLE", "AGENT", "LEADER", "VOTERS", "API", optional=("LEADER", "VOTERS", "ROLE", "API")
    )
    names = {endpoint["host"]: endpoint["server"] for endpoint in consul["endpoints"]}
    now = {agent.server: agent for agent in agents}
    for endpoint in consul["endpoints"]:
        agent = now.get(endpoint["server"])
        answers = agent is not None and agent.answers
        table.add_row(
            endpoint["server"],
            "server" if endpoint["server"] in consul["servers"] else "client",
            "ok" if answers else "unreachable",
            _leader(agent, names) if agent and answers else "-",
            str(agent.voters) if agent and answers else "-",
            f"https://{endpoint['host']}:{int(endpoint['port'])}",
        )
    return table


def _leader(agent: AgentNow, names: Mapping[str, str]) -> str:
    address = agent.leader.rpartition(":")[0]
    return names.get(address, address) or "none"


def _brief(outputs: Outputs, agents: Sequence[AgentNow]) -> str:
    return f"{sum(bool(agent.leader) for agent in agents)} of {len(http_ports(outputs))} agents know a leader"


VIEW = View(
    name="consul",
    title="Consul",
    brief=_brief,
    places=http_ports,
    ask=lambda session, server, port, _: ask_agent(session, server, port),
    silent=lambda server, _: AgentNow(server=server, answers=False),
    table=lambda outputs, agents: consul_table(outputs["consul"], agents),
    fails=lambda agents: not all(agent.leader for agent in agents),
    tls_endpoints=consul_tls_endpoints,
)
