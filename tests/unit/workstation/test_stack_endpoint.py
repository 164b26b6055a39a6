"""`cloud.endpoint` is found in a stack file however the YAML is laid out, and no other endpoint is."""

import io
import json
from types import SimpleNamespace

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from galera_swarm.workstation.stack_endpoint import endpoint_of

URL = "http://127.0.0.1:18080/xmlrpc/v3.1"
OTHERS = {
    "galera-swarm:backup": {"to": {"endpoint": "https://s3.example.com", "cloud": {"endpoint": "http://x"}}},
    "galera-swarm:database": {"myCnf": "[mariadb]\n# a {\ncloud:\n  endpoint: http://y\n"},
    "galera-swarm:servers": {"disks": [25, 10], "existing": [{"endpoint": "http://z"}]},
    "other:cloud": {"endpoint": "http://w"},
}


def endpoint_in(text):
    return (
        endpoint_of(SimpleNamespace(open=lambda _mode: io.BytesIO(text.encode()), is_file=lambda: True))
        or None
    )


@pytest.mark.parametrize(
    ("text", "found"),
    [
        (f"config:\n  galera-swarm:cloud:\n    endpoint: {URL} # the sandbox\n", URL),
        (f"config:\n  galera-swarm:cloud:\n    endpoint:\n      '{URL}'\n", URL),
        (f"config:\n  galera-swarm:cloud:\n    endpoint: >-\n      {URL}\n", URL),
        ("config:\n  cloud: {username: u, endpoint: 'http://[::1]:1/x'}", "http://[::1]:1/x"),
        (f"config:\n  galera-swarm:cloud:\n    # endpoint: http://no\n    endpoint: {URL}\n", URL),
        (f"x: &url {URL}\nconfig:\n  galera-swarm:cloud:\n    endpoint: *url\n", URL),
        (f"x: &base\n  endpoint: {URL}\nconfig:\n  galera-swarm:cloud: *base\n", URL),
        (
            f"x: &base\n  endpoint: {URL}\nconfig:\n  galera-swarm:cloud:\n    <<: *base\n    username: u\n",
            URL,
        ),
        (
            f"config:\n  galera-swarm:cloud:\n    username: u\n  galera-swarm:backup:\n    endpoint: {URL}\n",
            None,
        ),
        (f"config:\n  galera-swarm:backup:\n    to:\n      endpoint: {URL}\n", None),
        ("config:\n  galera-swarm:cloud:\n    endpoints: 3", None),
        (f"config:\n  cloud:\n    endpoint:\t{URL}\n", URL),
        (f"config:\n  cloud:\n    endpoint: {URL}\n  a: 2026-13-45\n", URL),
        ("", None),
    ],
)
def test_layouts(text, found):
    assert endpoint_in(text) == found


@settings(derandomize=True, max_examples=200)
@given(
    order=st.permutations([*OTHERS, "ours"]),
    key=st.sampled_from(["galera-swarm:cloud", "galera-swarm:config:cloud", "cloud", None]),
    as_text=st.booleans(),
    style=st.sampled_from(["json", "compact", True, False, None]),
    indent=st.integers(2, 6),
)
def test_it_agrees_with_a_yaml_library(order, key, as_text, style, indent):
    cloud = {"username": "u", "endpoint": URL}
    ours = {key: json.dumps(cloud) if as_text else cloud} if key else {}
    config = {}
    for name in order:
        config |= ours if name == "ours" else {name: OTHERS[name]}
    document = {"encryptionsalt": "v1:a:b", "config": config}
    if isinstance(style, str):
        text = json.dumps(document, **({"indent": indent} if style == "json" else {"separators": ",:"}))
    else:
        text = yaml.safe_dump(document, default_flow_style=style, indent=indent, sort_keys=False, width=999)
    assert endpoint_in(text) == (URL if key else None)
