"""The release series of the products in a stack: their end-of-life dates and upgrade paths.

As of December 2026. A date is the last day of maintenance; where upstream names a month or a quarter, its
last day is used. Series that are not listed get no warnings. The configuration checks use this table.
"""

import re
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

#: How long before its end-of-life a series gets a warning.
NOTICE: Final = timedelta(days=90)

Release = tuple[int, ...]


@dataclass(frozen=True, kw_only=True)
class Series:
    """A release series, such as MariaDB 11.8.

    end: its end-of-life, if announced. then: the series to upgrade to; the next one if none may be skipped.
    via: the release of this series that must run first. fixed: the first release with the fix for the
    product's vulnerability.
    """

    end: date | None = None
    then: str = ""
    via: str = ""
    fixed: Release = ()


@dataclass(frozen=True, kw_only=True)
class Product:
    """A product that a stack runs.

    title: its name. key: the configuration key of its image. source: upstream's page with the dates. image: a
    reference with `{}` for the series. lines: its series, by their first two numbers. vulnerability: the
    flaw of releases before `Series.fixed`.
    """

    title: str
    key: str
    source: str
    image: str
    lines: Mapping[str, Series]
    vulnerability: str = ""


def _series(end: str = "", then: str = "", fixed: str = "", via: str = "") -> Series:
    return Series(end=date.fromisoformat(end) if end else None, then=then, via=via, fixed=_numbers(fixed))


def _numbers(text: str) -> Release:
    return tuple(int(part) for part in text.split(".")) if text else ()


#: By the last part of the repository of their images.
PRODUCTS: Final[Mapping[str, Product]] = {
    "mariadb": Product(
        title="MariaDB",
        key="database.image",
        source="https://mariadb.org/about/#maintenance-policy",
        image="mariadb:{}",
        vulnerability="remote command execution on every member by a joining peer (MDEV-39721)",
        lines={
            "10.6": _series("2026-07-06", "10.11", "10.6.27"),
            "10.7": _series("2023-02-09", "10.11"),
            "10.8": _series("2023-05-20", "10.11"),
            "10.9": _series("2023-08-22", "10.11"),
            "10.10": _series("2023-11-17", "10.11"),
            "10.11": _series("2028-02-16", "11.4", "10.11.18"),
            "11.0": _series("2024-06-06", "11.4"),
            "11.1": _series("2024-08-21", "11.4"),
            "11.2": _series("2024-11-21", "11.4"),
            "11.3": _series("2024-05-29", "11.4"),
            "11.4": _series("2029-05-29", "11.8", "11.4.12"),
            "11.5": _series("2024-11-21", "11.8"),
            "11.6": _series("2025-02-13", "11.8"),
            "11.7": _series("2025-05-12", "11.8"),
            "11.8": _series("2028-06-04", "12.3", "11.8.8"),
            "12.0": _series("2025-11-18", "12.3"),
            "12.1": _series("2026-02-13", "12.3"),
            "12.2": _series("2026-05-28", "12.3"),
            "12.3": _series("2029-06-30"),
        },
    ),
    "percona-xtradb-cluster": Product(
        title="Percona XtraDB Cluster",
        key="database.image",
        source="https://www.percona.com/services/policies/percona-software-platform-lifecycle",
        image="percona/percona-xtradb-cluster:{}",
        lines={"8.0": _series("2026-04-30", "8.4"), "8.4": _series("2032-04-30")},
    ),
    "haproxy": Product(
        title="HAProxy",
        key="loadBalancer.image",
        source="https://www.haproxy.org/",
        image="haproxy:{}",
        lines={
            "2.6": _series("2027-06-30", "3.0"),
            "2.7": _series("2024-03-31", "3.0"),
            "2.8": _series("2028-06-30", "3.0"),
            "2.9": _series("2025-03-31", "3.0"),
            "3.0": _series("2029-06-30", "3.2"),
            "3.1": _series("2026-03-31", "3.2"),
            "3.2": _series("2030-06-30", "3.4"),
            "3.3": _series("2027-03-31", "3.4"),
            "3.4": _series("2031-06-30"),
        },
    ),
    # Only the newest series is guaranteed fixes, and images of the others are no longer built.
    "wordpress": Product(
        title="WordPress",
        key="wordpress.image",
        source="https://wordpress.org/documentation/article/supported-versions/",
        image="wordpress:{}-apache",
        lines={
            "6.1": _series("2023-03-29", "7.1"),
            "6.2": _series("2023-08-08", "7.1"),
            "6.3": _series("2023-11-07", "7.1"),
            "6.4": _series("2024-04-02", "7.1"),
            "6.5": _series("2024-07-16", "7.1"),
            "6.6": _series("2024-11-12", "7.1"),
            "6.7": _series("2025-04-15", "7.1"),
            "6.8": _series("2025-12-02", "7.1"),
            "6.9": _series("2026-05-20", "7.1"),
            "7.0": _series("2026-08-19", "7.1"),
        },
    ),
    "etcd": Product(
        title="etcd",
        key="etcd.image",
        source="https://etcd.io/blog/",
        image="quay.io/coreos/etcd:v{}",
        vulnerability="unauthenticated memory exhaustion (CVE-2026-73500)",
        lines={
            "3.6": _series(then="3.7.4", fixed="3.6.14", via="3.6.17"),
            "3.7": _series(fixed="3.7.1"),
        },
    ),
    "consul": Product(
        title="Consul",
        key="consul.image",
        source="https://support.hashicorp.com/hc/en-us/articles/360021185113",
        image="hashicorp/consul:{}",
        lines={
            "1.18": _series("2025-05-06", "1.20"),
            "1.19": _series("2025-10-27", "1.21"),
            "1.20": _series("2026-05-24", "1.22"),
            "1.21": _series("2026-10-31", "1.22"),
            "1.22": _series("2026-10-31", "2.1"),
            "2.0": _series(then="2.1"),
        },
    ),
    "prometheus": Product(
        title="Prometheus",
        key="monitoring.image",
        source="https://prometheus.io/docs/introduction/release-cycle/",
        image="prom/prometheus:v{}",
        lines={
            "2.53": _series("2025-07-31", "3.13.2"),
            "3.5": _series("2026-07-31", "3.13.2"),
            "3.13": _series("2027-07-31"),
        },
    ),
}


def runs(reference: str) -> tuple[Product, str] | None:
    """Return the product of an image and the release in its tag ("10.11", "10.11.14").

    The result is None if either is unknown.
    """
    repository, _, tag = reference.partition("@")[0].rsplit("/", 1)[-1].partition(":")
    tagged = re.match(r"v?(\d+\.\d+(?:\.\d+)?)(?!\d)", tag)
    product = PRODUCTS.get(repository)
    return (product, tagged[1]) if product and tagged else None


def concerns(product: Product, release: str, today: date, *, is_new: bool = False) -> Iterator[str]:
    """Yield end-of-life and vulnerability warnings for a release, each with the image to use instead.

    release: from `runs`, or as a server reports it. is_new: no data exists yet, so steps can be skipped.
    """
    numbers = _numbers(re.split(r"[^\d.]", release, maxsplit=1)[0].strip("."))
    name = ".".join(map(str, numbers[:2]))
    series = product.lines.get(name)
    if series is None:
        return
    if series.end is not None and today > series.end - NOTICE:
        when = (
            f"reached end-of-life on {series.end}"
            if today > series.end
            else f"reaches end-of-life on {series.end}"
        )
        way = [product.image.format(step) for step in _way(product, series, today)]
        write = way[-1] if is_new else ", then ".join(way)
        yield f"{product.title} {name} {when} ({product.source}): use {write}"
    if len(numbers) > 2 and numbers < series.fixed:
        fixed = product.image.format(".".join(map(str, series.fixed)))
        exact = ".".join(map(str, numbers))
        yield f"{product.title} {exact} is vulnerable to {product.vulnerability}; use {fixed} or newer"


def has_header_overflow(image: str) -> bool:
    """Return whether an image's tag names a MariaDB whose PROXY header parser has MDEV-39564.

    A tag without a patch number means the newest release of its series.
    """
    found = runs(image)
    if found is None or found[0] is not PRODUCTS["mariadb"]:
        return False
    release = (*_numbers(found[1]), sys.maxsize)[:3]
    return release < (10, 11, 19) or (11, 8, 0) <= release < (11, 8, 9)


def is_later(image: str, other: str) -> bool:
    """Return whether one image's tag names a later release than the other's, where both name one."""
    first, two = (re.search(r":v?(\d+(?:\.\d+)+)", reference) for reference in (image, other))
    return first is not None and two is not None and _numbers(first[1]) > _numbers(two[1])


def way(image: str, newest: str) -> list[str]:
    """Return the images to set, one after the other, to upgrade from `image` to `newest`."""
    begin, end = runs(image), runs(newest)
    if begin is None or end is None or begin[0] is not end[0]:
        return [newest]
    product, release = begin
    found, series = [newest], _series_of(product, release)
    if _numbers(release)[:2] < _numbers(end[1])[:2] and _numbers(release) < _numbers(series.via):
        found.insert(0, product.image.format(series.via))
    while series.then and _numbers(series.then)[:2] < _numbers(end[1])[:2]:
        found.insert(-1, product.image.format(series.then))
        series = _series_of(product, series.then)
    return found


def _series_of(product: Product, release: str) -> Series:
    return product.lines.get(".".join(release.split(".")[:2]), Series())


def _way(product: Product, series: Series, today: date) -> Iterator[str]:
    """Yield the series to upgrade through, up to the first that is still maintained."""
    while series.then:
        yield series.then
        series = _series_of(product, series.then)
        if series.end is None or today <= series.end - NOTICE:
            return
