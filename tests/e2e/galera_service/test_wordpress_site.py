"""A WordPress site behind its load balancer: plugins, large uploads, an imported site and wrong settings."""

import uuid
from collections.abc import Callable, Iterator

import pytest

from components.wordpress.component import FILES_SERVICE, SERVICE
from components.wordpress.files import WEB_ROOT
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.galera_service.sites import HAPROXY, IMAGE, ORDER, Site

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

Plugin = Callable[[str], None]
#: Like a page builder, it writes a stylesheet during a page view.
FAKE_PAGE_BUILDER = """
if (isset($_GET['sheet'])) {
    file_put_contents(wp_upload_dir(null, false)['basedir'] . '/' . (int) $_GET['sheet'] . '.css', 'h1 {}');
    exit;
}
"""


@pytest.fixture(scope="module")
def site(lasting: Members, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Provide a site whose tables have the prefix `club_`."""
    build_image(IMAGE)
    build_image(HAPROXY)
    lasting.bootstrap(1)
    lasting.root_client(
        1, "CREATE DATABASE wordpress; GRANT ALL ON wordpress.* TO wordpress@'%' IDENTIFIED BY 'a-word'"
    )
    made = Site(lasting, tmp_path_factory.mktemp("site"), tmp_path_factory.mktemp("plugins"))
    made.plugins.chmod(0o755)
    try:
        made.start_balancer()
        for service in (FILES_SERVICE, SERVICE):
            made.start(service, tablePrefix="club_")
        assert made.install(FILES_SERVICE) == ["installed"]
        made.await_serving(FILES_SERVICE, SERVICE)
        yield made
    finally:
        made.close()


@pytest.fixture
def plugin(site: Site) -> Iterator[Plugin]:
    """Adds a plugin for one test. Its name is new, because PHP caches compiled files."""
    file = site.plugins / f"{uuid.uuid4().hex}.php"
    yield lambda code: file.write_text(f"<?php {code}")
    file.unlink()


@pytest.mark.parametrize(
    ("hook", "path", "status"), [("login_init", "/wp-login.php", 404), ("init", "/", 401), ("init", "/", 503)]
)
def test_a_plugin_may_hide_or_lock_pages(
    site: Site, plugin: Plugin, hook: str, path: str, status: int
) -> None:
    plugin(f"add_action('{hook}', function () {{ status_header({status}); exit('closed'); }});")

    def checks() -> int:
        return site.log(FILES_SERVICE).count("GET /wp-login.php")

    before = checks()
    eventually("enough health checks to take a replica out", lambda: checks() >= before + 3)
    answer = site.get(path)
    assert (answer.status_code, answer.text) == (status, "closed")
    assert site.fault() == ""


def test_a_plugin_that_crashes_is_reported(site: Site, plugin: Plugin) -> None:
    plugin("no_such_function();")
    assert "a plugin or the theme fails" in site.fault()


def test_files_that_a_page_view_generates_are_served(site: Site, plugin: Plugin) -> None:
    plugin(FAKE_PAGE_BUILDER)
    for number in range(12):
        site.get(f"/?sheet={number}")
    assert [site.get(f"/wp-content/uploads/{number}.css").text[:20] for number in range(12)] == ["h1 {}"] * 12


def test_a_file_of_64_mb_is_uploaded(site: Site) -> None:
    content = b"the garden club\n" * (4 << 20)
    with site.visitor() as editor:
        login = {"log": ORDER["user"], "pwd": ORDER["password"]}
        editor.post(f"{site.url}/wp-login.php", login, allow_redirects=False)
        editor.headers["X-WP-Nonce"] = editor.get(
            f"{site.url}/wp-admin/admin-ajax.php?action=rest-nonce"
        ).text
        answer = editor.post(f"{site.url}/?rest_route=/wp/v2/media", files={"file": ("minutes.txt", content)})
        assert answer.status_code == 201, answer.text
        assert len(editor.get(answer.json()["source_url"]).content) == len(content)


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        ({"tablePrefix": "wp_"}, "set wordpress.tablePrefix to club_"),
        ({"extra": "\ndefine('KEY' 'hush');"}, "wordpress.extraConfig fails with ParseError in line 2"),
        ({"extra": "add_filter('hush', 'early');"}, "wordpress.extraConfig fails with Error in line 1"),
    ],
)
def test_wrong_settings_stop_a_new_replica(site: Site, settings: dict[str, str], advice: str) -> None:
    site.start("spare", **{"tablePrefix": "club_", **settings})
    assert docker("wait", site.name("spare")) == "1"
    assert advice in site.log("spare")
    assert "hush" not in site.log("spare")


def test_additional_lines_override_defaults(site: Site, plugin: Plugin) -> None:
    site.start(FILES_SERVICE, tablePrefix="club_", extra="define('AUTH_KEY', 'mine'); $own = 'global';")
    site.await_serving(FILES_SERVICE)
    plugin("exit(json_encode([AUTH_KEY, strlen(NONCE_SALT), $GLOBALS['own']]));")
    assert site.get("/").json() == ["mine", 128, "global"]


def test_a_replica_without_a_health_page_takes_over_and_hands_back(site: Site) -> None:
    """During an upgrade from 0.5.0, the load balancers check replicas that lack the rewrite rule."""
    site.start(SERVICE, tablePrefix="club_", files={f"{WEB_ROOT}/.htaccess": ""})
    site.await_serving(SERVICE)
    docker("stop", site.name(FILES_SERVICE))
    assert ORDER["title"] in site.get("/").text
    assert site.fault() == ""
    site.start(FILES_SERVICE, tablePrefix="club_", extra="header('X-Replica: files');")
    eventually("pages from the replica with the uploads", lambda: "X-Replica" in site.get("/").headers)


def test_a_replica_without_the_database_starts_and_gets_no_page_views(site: Site) -> None:
    site.start(FILES_SERVICE, tablePrefix="club_", host="127.0.0.1:1")
    eventually("failed health checks", lambda: site.log(FILES_SERVICE).count('HTTP/1.1" 503') > 2)
    eventually("pages from the other replica", lambda: ORDER["title"] in site.get("/").text)
