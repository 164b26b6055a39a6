"""Starts the package beside this file."""

from replication_agent.commands import main

raise SystemExit(main())
