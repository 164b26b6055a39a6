"""`python -m galera_swarm` is `galera-swarm`."""

import sys

from galera_swarm.launcher.command_line import main

sys.exit(main())
