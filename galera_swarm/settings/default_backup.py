"""The default of `backup.enabled`: on outside the sandbox, also for a running stack. `parse` applies it."""

from collections.abc import Callable
from dataclasses import replace

from galera_swarm.settings.checks import Context
from galera_swarm.settings.problems import Problem
from galera_swarm.settings.shape import is_off


def settled(
    context: Context, section: object, find: Callable[[Context], list[Problem]]
) -> tuple[Context, list[Problem], list[Problem]]:
    """Return the context with the default applied, its problems, and warnings about what keeps backups off.

    section: `backup` as written. find: runs the checks.

    The default makes no valid stack file invalid, so backups stay off if they would cause an error. A stack
    that already takes backups gets that error instead, and so keeps them.
    """
    config = context.config
    is_sandbox = config.cloud.is_on_this_machine and not config.servers.existing
    is_running = "backup.image" in (context.running or {})
    if is_sandbox or is_off(section) or "enabled" in config.backup.model_fields_set:
        return context, find(context), []
    backup = config.backup.model_copy(update={"enabled": True})
    enabled = replace(context, config=config.model_copy(update={"backup": backup}))
    if_on = find(enabled)
    errors = [] if is_running else [problem for problem in if_on if not problem.is_warning]
    if_off = find(context) if errors else []
    known = {problem.key for problem in if_off if not problem.is_warning}
    if not (obstacles := [problem for problem in errors if problem.key not in known]):
        return enabled, if_on, []
    if any(problem.key == "backup.enabled" for problem in obstacles):  # the mode, flavor or release has none
        return context, if_off, []
    warnings = [
        replace(problem, is_warning=True, text=f"{problem.text} (until then, backups are off)")
        for problem in obstacles
    ]
    return context, if_off, warnings
