"""Collations by release: as many as the servers themselves list, and the ones that people bring."""

import pytest

from galera_swarm.settings import charsets, collations
from tests.unit.settings.config import assert_refused, problems_of, sound, spoil

MARIADB_10_11, MARIADB_11_8 = (10, 11, 19), (11, 8, 9)


@pytest.mark.parametrize(("version", "count"), [(MARIADB_10_11, 1242), (MARIADB_11_8, 1288)])
def test_mariadb_has_as_many_as_it_lists(version: collations.Version, count: int) -> None:
    names = [collations.of_mariadb(charset, version) for charset in charsets.DEFAULT_COLLATIONS]
    assert sum(map(len, names)) == count
    assert all(
        default in collations.of_mariadb(charset, version)
        for charset, default in charsets.DEFAULT_COLLATIONS.items()
    )


def test_mysql_has_as_many_as_it_lists() -> None:
    assert (
        sum(len(collations.of_mysql(charset)) for charset in (*charsets.DEFAULT_COLLATIONS, "gb18030")) == 286
    )


@pytest.mark.parametrize("version", [(10, 6, 1), MARIADB_10_11])
def test_each_collation_of_mysql_8_has_a_counterpart(version: collations.Version) -> None:
    known = collations.of_mariadb("utf8mb4", version)
    brought = collations.of_mysql("utf8mb4") - known
    assert brought
    assert {collations.counterpart(name, version) for name in brought} <= known


@pytest.mark.parametrize(
    ("image", "collation", "words"),
    [
        ("mariadb:10.11", "utf8mb4_0900_ai_ci", "name utf8mb4_uca1400_nopad_ai_ci"),
        ("mariadb:10.11", "utf8mb4_de_pb_0900_as_cs", "name utf8mb4_uca1400_german2_nopad_as_cs"),
        ("reg:5000/mariadb:10.6.20-jammy", "utf8mb4_0900_ai_ci", "name utf8mb4_unicode_520_nopad_ci"),
        ("mariadb:11.4.4", "utf8mb4_0900_ai_ci", "name utf8mb4_uca1400_nopad_ai_ci"),
        ("mariadb:10.6", "utf8mb4_uca1400_ai_ci", "not a collation of utf8mb4"),
        ("mariadb:10.11", "utf8mb4_generall_ci", "did you mean utf8mb4_general_ci?"),
        ("mariadb:10.11", "latin1_swedish_ci", "not a collation of utf8mb4"),
    ],
)
def test_a_collation_that_the_image_lacks_is_refused_with_what_it_has(
    image: str, collation: str, words: str, tmp_path
) -> None:
    changes = {"database.image": image, "database.databases[0].collation": collation}
    assert_refused(changes, "database.databases[0].collation", words, tmp_path)


@pytest.mark.parametrize("image", ["mariadb:11.4", "mariadb:11.8.2", "mariadb:lts", "our/database:7.0"])
def test_it_is_taken_where_the_image_has_it_or_may_have_it(image: str) -> None:
    raw = spoil({"database.image": image, "database.databases[0].collation": "utf8mb4_0900_ai_ci"})
    assert sound(raw).database.databases[0].collation == "utf8mb4_0900_ai_ci"


def test_percona_has_mysqls_and_not_mariadbs() -> None:
    flavor = {"database.flavor": "percona-xtradb-cluster"}
    for collation, count in (("utf8mb4_ja_0900_as_cs_ks", 0), ("utf8mb4_uca1400_ai_ci", 1)):
        found = problems_of(spoil(flavor | {"database.databases[0].collation": collation}))
        assert len([problem for problem in found if not problem.is_warning]) == count
