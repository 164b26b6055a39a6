"""`python -m operations.galera promote|discard|force-bootstrap`: the commands of the same names."""

import sys

from commands.shims import run_operation

if __name__ == "__main__":
    names = {name: name for name in ("promote", "discard", "force-bootstrap", "consent")}
    sys.exit(run_operation("operations.galera", names, sys.argv[1:]))
