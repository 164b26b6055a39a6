"""Starts the package beside this file. `look` comes every second, so it imports no more than it needs."""

import sys

if sys.argv[1] in ("start", "stop", "look"):
    from backup_agent.jobs import main
else:
    from backup_agent.commands import main

raise SystemExit(main())
