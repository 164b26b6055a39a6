"""Declared users on real members: a password change under each driver, and restrictions that come and go."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pymysql
import pytest

from tests.e2e.cloud import build_image
from tests.e2e.galera_service import logins
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.declared_user import App
from tests.e2e.galera_service.members import Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

DRIVERS = ("mariadb", "mariadb-tls", "pymysql", "php-mysqli", "php-pdo", "jdbc", "jdbc-tls", "go")


@pytest.fixture(scope="module", params=["mariadb:10.11", "mariadb:11.8"])
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    """Yield two members with a certificate that no client here knows the CA of."""
    build_image(request.param)
    authority = Authority(tmp_path_factory.mktemp("tls"))
    authority.lay("clients.pem", names=("galera",))
    made = Members(
        scratch=tmp_path_factory.mktemp("accounts"),
        image=request.param,
        mounts=[f"{authority.directory}:/etc/galera-swarm/tls:ro"],
        settings=["GALERA_TLS_CLIENTS=optional"],
    )
    # With the CA certificate in the chain, as in a stack.
    shown = (authority.directory / "clients.pem").read_text()
    authority.put("clients.pem", shown.replace("-----\n-----", f"-----\n{authority.certificate}-----"))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


@pytest.fixture
def app(pair: Members, monkeypatch: pytest.MonkeyPatch) -> App:
    return App(pair, monkeypatch, 2)


@pytest.fixture(scope="module")
def room(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("drivers")


@contextmanager
def reconnecting(login: logins.Login, password: str) -> Iterator[None]:
    """Logs in without a pause before, during and after the block, and never fails."""
    answers, stop = list[str](), threading.Event()

    def repeat() -> None:
        while not stop.is_set():
            answers.append(login(password))

    with ThreadPoolExecutor() as pool:
        repeating = pool.submit(repeat)
        try:
            eventually("first logins", lambda: len(answers) > 5, 400)
            yield
            enough = len(answers) + 5
            eventually("further logins", lambda: len(answers) > enough)
        finally:
            stop.set()
        repeating.result()
    print(f"{len(answers)} logins with the {password} password")
    assert set(answers) == {"app@%"}


@pytest.mark.parametrize("driver", DRIVERS)
def test_a_password_changes_without_a_failed_login(pair: Members, app: App, room: Path, driver: str) -> None:
    if driver.endswith("-tls") and pair.image == "mariadb:10.11":
        pytest.skip("a password verifies the server from 11.4 on")
    app.declare("old")
    with logins.running(driver, pair, room) as login:
        with reconnecting(login, "old"):
            app.declare("new", previous_password="old")
        assert "Access denied" in login("neither")
        with reconnecting(login, "new"):
            app.declare("new")
        assert "Access denied" in login("old")


def test_restrictions_hold_until_they_are_removed(pair: Members, app: App) -> None:
    def log_in(held: ExitStack, *, tls: bool) -> None:
        how: dict[str, Any] = {"ssl": {"check_hostname": False}} if tls else {"ssl_disabled": True}
        held.enter_context(pymysql.connect(host=pair.address(1), user="app", password="word", **how))

    app.declare("word", require_tls=True, max_connections=1.0)
    with ExitStack() as held:
        with pytest.raises(pymysql.OperationalError, match="Access denied"):
            log_in(held, tls=False)
        log_in(held, tls=True)
        with pytest.raises(pymysql.OperationalError, match="max_user_connections"):
            log_in(held, tls=True)
        app.declare("word")
        log_in(held, tls=False)


@pytest.mark.parametrize(
    "change", ["REQUIRE NONE", "WITH MAX_USER_CONNECTIONS 3", "IDENTIFIED BY 'new'", "IDENTIFIED BY 'old'"]
)
def test_a_change_by_sql_is_drift(pair: Members, app: App, change: str) -> None:
    app.declare("new", previous_password="old", require_tls=True, max_connections=2.0)
    pair.sql(2, f"ALTER USER app {change}")
    assert app.has_drifted()


def test_restrictions_that_were_never_declared_stay(pair: Members, app: App) -> None:
    app.declare("old")
    pair.sql(2, "ALTER USER app REQUIRE X509 WITH MAX_USER_CONNECTIONS 3")
    app.declare("new", previous_password="new")
    assert "REQUIRE X509 WITH MAX_USER_CONNECTIONS 3" in str(pair.sql(2, "SHOW CREATE USER app"))
