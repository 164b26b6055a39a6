"""Starts the agent's command line. `look` runs every second, so the job commands import little."""

import sys

if sys.argv[1] in ("start", "stop", "look"):
    from backup_agent.jobs import main
else:
    from backup_agent.commands import main

raise SystemExit(main())
