"""Starts the image's own SQL client in a member's container, as root.

It runs as the container's root, unlike the supervisor, so it also works with socket authentication.
"""

from providers.members import older

#: Bash that becomes the client, with the arguments that follow. The supervisor writes the option file
#: (services/supervisor/wiring/container.py).
ROOT_CLIENT = f"""
client=$(command -v mariadb || command -v mysql) || {{ echo 'This image has no SQL client' >&2; exit 1; }}
login=/dev/shm/galera-swarm/client.cnf
[[ -e $login ]] || {{ {older.ROOT_LOGIN}; }}
exec "$client" --defaults-file="$login" """
