"""The commands `sandbox check`, which tests if this machine can host the sandbox, and `sandbox images`."""

import sys
from types import SimpleNamespace

from galera_swarm.sandbox.cli.lifecycle import exclusive
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.host_facts import gather, problems
from galera_swarm.sandbox.nodes.image_sources import NODES, REGISTRY, SERVICES
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.probe import OPTIONAL_FEATURES, choose_profile
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.workstation.terminal.layout import Table, show


def check(_: SimpleNamespace) -> int:
    """Show what was found about this machine; exit status 1 when no sandbox can run."""
    docker, layout, progress = Docker(), checkout_layout(), Progress()
    facts = gather(docker)
    found = problems(facts)
    for problem in found:
        print(f"sandbox: {problem}", file=sys.stderr)
    if found:
        return 1
    layout.state.mkdir(parents=True, exist_ok=True)
    images = Images(docker, layout, progress)
    image = images.ensure(images.nodes(())[0])
    profile, features = choose_profile(docker, layout, facts, image, fresh=True)
    table = Table("check", "result", wrapped="result", has_heading=False)
    table.add_row(
        "Docker", f"Docker {facts.engine}, cgroup version {facts.cgroup_version}, {facts.cpus} CPUs"
    )
    rights = (
        "--privileged" if profile.privileged else f"all capabilities except {', '.join(profile.withheld)}"
    )
    table.add_row("server privileges", rights)
    limits = [
        name
        for name, is_available in (("memory", profile.memory_limit), ("CPU", profile.cpu_limit))
        if is_available
    ]
    table.add_row("limits", ", ".join(limits) or "none can be set")
    for name, is_available in features.items():
        lack = f"no: {OPTIONAL_FEATURES[name]} cannot be chosen here" if name in OPTIONAL_FEATURES else "no"
        table.add_row(name, "yes" if is_available else lack)
    show(table)
    return 0


def images(options: SimpleNamespace) -> int:
    """Pull or build the images that are missing, of those asked for or of all, and show them."""
    docker, layout, progress = Docker(), checkout_layout(), Progress()
    known = {source.tag: source for source in (*NODES.values(), REGISTRY, *SERVICES)}
    unknown = sorted(set(options.name) - set(known))
    if unknown:
        print(f"sandbox: no image {', '.join(unknown)}; there are: {', '.join(known)}", file=sys.stderr)
        return 1
    store = Images(docker, layout, progress)
    table = Table("image", "made", "size")
    with exclusive(layout, progress):
        for name in options.name or known:
            store.ensure(known[name])
            record = docker.inspect("image", name) or {}
            table.add_row(name, str(record.get("Created", ""))[:19], f"{record.get('Size', 0) / 1e6:.0f} MB")
    show(table)
    return 0
