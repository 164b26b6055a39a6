"""Gives the backup agent a member's options and accounts, so that they are written in one place only.

services/backup/as-member starts this with `options`, which writes the file, or `accounts`, which prints SQL.
"""

import os
import sys

from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.flavors.options import write_options
from galera_swarm.services.supervisor.priority import become_mysql
from galera_swarm.services.supervisor.settings import Paths, read_settings

if __name__ == "__main__":
    become_mysql()
    flavor = flavor_of(read_settings(os.environ), Paths())
    if sys.argv[1] == "options":
        write_options(flavor)
    else:
        sys.stdout.write(flavor.account_statements())
