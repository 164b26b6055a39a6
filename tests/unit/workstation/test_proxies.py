"""Tests which calls go to a proxy, seen with the real libraries and a proxy that refuses everything."""

import os
import subprocess
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from galera_swarm.launcher.packing import PROXY_EXCEPTION
from galera_swarm.workstation.environment import engine_environment
from galera_swarm.workstation.proxies import proxy_variables
from providers.softlayer.client import Credentials, _softlayer
from providers.softlayer.preflight import preflight
from tests.fake_proxy import refusing_proxy

REAL_API = "https://api.softlayer.invalid/xmlrpc/v3.1"
#: Prints UNIMPLEMENTED if it reaches the server.
CALL = """
import grpc, sys
try:
    grpc.insecure_channel(sys.argv[1]).unary_unary("/a/b")(b"", timeout=30)
except grpc.RpcError as error:
    print(error.code().name)
"""


@pytest.fixture
def proxy(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    with refusing_proxy() as running:
        yield running


@pytest.fixture(scope="module")
def engine():
    server = grpc.server(ThreadPoolExecutor(1))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    yield f"127.0.0.1:{port}"
    server.stop(None)


def python(*words, **variables):
    return subprocess.check_output([sys.executable, *words], env=os.environ | variables, text=True).strip()


@pytest.mark.parametrize(
    ("name", "exceptions"),
    [
        ("http_proxy", {}),
        ("https_proxy", {"NO_PROXY": "localhost,127.0.0.1"}),
        ("HTTPS_PROXY", {"no_proxy": "*"}),
        ("grpc_proxy", {"no_grpc_proxy": "example.com"}),
        ("ALL_PROXY", {"no_proxy": "localhost"}),
    ],
)
def test_calls_to_the_engine_stay_on_this_machine(monkeypatch, proxy, engine, name, exceptions):
    for variable, value in {name: proxy.url, **exceptions}.items():
        monkeypatch.setenv(variable, value)
    assert python("-c", CALL, engine, **engine_environment()) == "UNIMPLEMENTED"
    assert proxy.requests == []


@pytest.mark.parametrize(
    ("script", "answer"), [("pulumi-language-python-exec", "UNIMPLEMENTED"), ("other", "UNAVAILABLE")]
)
def test_the_installed_package_exempts_only_pulumis_process(proxy, engine, tmp_path, script, answer):
    for name, content in PROXY_EXCEPTION.items():
        (tmp_path / name).write_bytes(content)
    (tmp_path / script).write_text(f"import site; site.addsitedir({str(tmp_path)!r}){CALL}")
    assert python("-u", tmp_path / script, engine, https_proxy=proxy.url) == answer


@pytest.mark.parametrize("name", ["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"])
def test_softlayer_and_downloads_use_the_proxy(monkeypatch, proxy, name):
    monkeypatch.setenv(name, proxy.url)
    monkeypatch.setattr("urllib3.Retry.sleep", lambda *_: None)  # SoftLayer's package pauses between attempts
    assert "403" in preflight(REAL_API, "user", "key")[1]
    make, failures = _softlayer()
    with pytest.raises(failures, match="403"):
        make(REAL_API, Credentials(username="user", api_key="key"), 30)("Account", "getObject")
    for variable, value in proxy_variables(os.environ).items():
        monkeypatch.setenv(variable, value)
    with pytest.raises(OSError, match="403"):
        urllib.request.build_opener().open("https://downloads.invalid/")
    assert set(proxy.requests) == {"CONNECT api.softlayer.invalid:443", "CONNECT downloads.invalid:443"}


def test_the_sandboxs_api_is_called_directly(monkeypatch, proxy):
    monkeypatch.setenv("http_proxy", proxy.url)
    with refusing_proxy() as api:
        preflight(api.url, "user", "key")
    assert (api.requests, proxy.requests) == (["POST /SoftLayer_Account"], [])


def test_the_users_settings_are_kept_and_a_second_pass_changes_nothing():
    given = {"https_proxy": "http://a", "HTTPS_PROXY": "http://b", "no_proxy": "x, y", "NO_PROXY": "z"}
    once = given | proxy_variables(given)
    assert (once["https_proxy"], once["HTTPS_PROXY"], once.get("http_proxy")) == (
        "http://a",
        "http://b",
        None,
    )
    assert once["no_proxy"] == once["NO_PROXY"] == "x,y,z,127.0.0.1,localhost,::1,docker.example.com"
    assert once | proxy_variables(once) == once
    assert proxy_variables({"no_proxy": "x"}) == {}
