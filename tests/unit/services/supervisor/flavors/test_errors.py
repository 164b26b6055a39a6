"""Tests which part of a program's output is reported."""

import pytest

from galera_swarm.services.supervisor.flavors.errors import last_errors, mask_secrets

NO_DATABASE = "ERROR 1046 (3D000) at line 16: No database selected"


@pytest.mark.parametrize(
    ("output", "shown"),
    [
        ("++ mysql -uroot '-pp'\\''q'", "++ mysql -uroot '-p***'"),
        ("it is p'q and p'q.", "it is *** and ***."),
        ("near 'IDENTIFIED BY 'geheim' REQUIRE' at line 1", "near 'IDENTIFIED BY '***' REQUIRE' at line 1"),
        (
            'near \'identified via ed25519 using password("ge\\"heim")',
            'near \'identified via ed25519 using password("***")',
        ),
        ("MASTER_PASSWORD='ge''heim', b='x'", "MASTER_PASSWORD='***', b='x'"),
        ("Access denied for user 'root'@'localhost' (using password: YES)", None),
        ("Unknown table 'shop.password'", None),
    ],
)
def test_passwords_are_masked(output: str, shown: str | None) -> None:
    assert mask_secrets(output, "p'q") == (shown or output)


@pytest.mark.parametrize(
    ("output", "shown"),
    [
        (f"a\n{NO_DATABASE}\nb\n", NO_DATABASE),
        ("one\n\n1.sh: line 4: nosuch: command not found\n", "one\n1.sh: line 4: nosuch: command not found"),
        ("", "it printed nothing"),
    ],
)
def test_error_lines_are_preferred(output: str, shown: str) -> None:
    assert last_errors(output, "geheim") == shown
