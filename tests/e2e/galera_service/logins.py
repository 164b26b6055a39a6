"""Real drivers as processes that log in as `app` to `shop`, once for each password on their stdin."""

import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from galera_swarm.settings.model.wordpress import WordPress
from tests.e2e.address.driver_programs import DRIVERS, connector_j, needs
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import Members

#: Takes a password, and returns the account or the driver's error.
Login = Callable[[str], str]

_PYMYSQL = """
import sys, pymysql
for line in sys.stdin:
    try:
        with pymysql.connect(host=sys.argv[1], user="app", password=line.strip(), database="shop") as link:
            cursor = link.cursor()
            cursor.execute("SELECT CURRENT_USER()")
            print(cursor.fetchone()[0])
    except pymysql.Error as error:
        print(error)
"""
_CLIENT = """while read -r word; do
    MYSQL_PWD=$word mariadb -uapp -NBe 'SELECT CURRENT_USER()' "$@" shop 2>&1 | tail -n 1
done"""


def _container(members: Members, image: str, program: str) -> list[str]:
    place = [f"--network={members.prefix}", f"--volume={DRIVERS}:/drivers:ro", f"--entrypoint={program}"]
    return ["docker", "run", "--rm", "-i", *place, image]


def command(driver: str, members: Members, room: Path) -> list[str]:
    """Return a driver's command line.

    The drivers that end in `-tls` have no CA certificate: the password has to verify the server.
    """
    host = members.address(1)
    match driver.split("-"):
        case ["mariadb", *tls]:
            options = ["--ssl-verify-server-cert"] if tls else ["--skip-ssl"]
            return [*_container(members, members.image, "bash"), "-c", _CLIENT, "-", f"-h{host}", *options]
        case ["pymysql"]:
            return [sys.executable, "-uc", _PYMYSQL, host]
        case ["php", extension]:
            build_image(WordPress().image)
            return [*_container(members, WordPress().image, "php"), "/drivers/logins.php", host, extension]
        case ["jdbc", *tls]:
            url = f"jdbc:mariadb://{host}/shop{'?sslMode=verify-full' if tls else ''}"
            return ["java", "-cp", connector_j(room), str(DRIVERS / "Logins.java"), url]
    needs("go")
    for name in ("go.mod", "go.sum", "logins.go"):
        shutil.copy(DRIVERS / name, room)
    return ["go", "run", "logins.go", f"@tcp({host})/shop"]


@contextmanager
def running(driver: str, members: Members, room: Path) -> Iterator[Login]:
    words, pipe = command(driver, members, room), subprocess.PIPE
    with subprocess.Popen(words, cwd=room, stdin=pipe, stdout=pipe, text=True) as process:

        def login(password: str) -> str:
            assert process.stdin is not None
            assert process.stdout is not None
            print(password, file=process.stdin, flush=True)
            return str(process.stdout.readline()).strip()

        yield login
