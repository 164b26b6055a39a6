"""SoftLayer's offerings, for checking a configuration without calling the API.

Datacenters and flavors come from IBM's documentation of classic virtual servers (2025 and 2026). A listed one
may be sold out and an unlisted one may be new, so only those known to be gone are refused. Disk sizes are
enforced: they have not changed for years, and the cloud rejects a wrong one only after other resources exist.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Final

#: Datacenters that IBM lists as open.
# fmt: off
DATACENTERS = frozenset({
    "ams03", "che01", "dal08", "dal09", "dal10", "dal12", "dal13", "dal14", "fra02", "fra04",
    "fra05", "lon02", "lon04", "lon05", "lon06", "mad02", "mad04", "mad05", "mon01",
    "osa21", "osa22", "osa23", "par01", "sao01", "sao04", "sao05", "sjc03", "sjc04", "sng01",
    "syd01", "syd04", "syd05", "tok02", "tok04", "tok05", "tor01", "tor04", "tor05", "wdc03",
    "wdc04", "wdc06", "wdc07",
})

#: Datacenters that were closed or are listed no longer.
CLOSED_DATACENTERS = frozenset({
    "ams01", "dal01", "dal02", "dal05", "dal06", "dal07", "hou02", "mel01", "sea01", "wdc01",
})
# fmt: on

#: Datacenters that are closing: the day that orders stop, and the day of the closure. From IBM's "Data center
#: closures" (github.com/ibm-cloud-docs/support).
CLOSING_DATACENTERS: Final[Mapping[str, tuple[date, date]]] = {
    "che01": (date(2026, 12, 10), date(2027, 6, 10))
}

#: The prefixes of the operating system codes that host preparation supports.
PREPARED_PRODUCTS = frozenset({"DEBIAN", "UBUNTU", "ROCKYLINUX", "CENTOS"})

#: The last day on which a system is sold, by the beginning of its code: IBM's "Lifecycle for operating
#: systems and add-ons" of classic infrastructure, as of August 2026 (github.com/ibm-cloud-docs/bare-metal).
SOLD_UNTIL: Final[Mapping[str, date]] = {
    "CENTOS_7": date(2024, 6, 30),
    "CENTOS_8": date(2021, 12, 31),
    "CENTOS_9": date(2027, 5, 31),
    "CENTOS_10": date(2030, 5, 31),
    "DEBIAN_10": date(2024, 6, 30),
    "DEBIAN_11": date(2026, 6, 30),
    "DEBIAN_12": date(2028, 6, 30),
    "DEBIAN_13": date(2030, 6, 30),
    "ROCKYLINUX_8": date(2029, 5, 31),
    "ROCKYLINUX_9": date(2032, 5, 31),
    "ROCKYLINUX_10": date(2035, 5, 31),
    "UBUNTU_18": date(2023, 5, 31),
    "UBUNTU_20": date(2025, 5, 31),
    "UBUNTU_22": date(2027, 4, 30),
    "UBUNTU_24": date(2029, 4, 30),
    "UBUNTU_26": date(2031, 4, 30),
}
#: Earlier ends of sale, from IBM's "End of support considerations" for bare metal. Its pages disagree, so
#: these are only warnings.
MAYBE_SOLD_UNTIL: Final[Mapping[str, date]] = {"CENTOS_9": date(2026, 6, 6), "UBUNTU_22": date(2026, 6, 6)}
#: The system to recommend when one is no longer sold.
SUCCESSORS: Final[Mapping[str, str]] = {
    "CENTOS": "ROCKYLINUX_9_64",
    "DEBIAN": "DEBIAN_13_64",
    "ROCKYLINUX": "ROCKYLINUX_9_64",
    "UBUNTU": "UBUNTU_24_64",
}

#: Systems whose kernels have no btrfs.
PRODUCTS_WITHOUT_BTRFS = frozenset({"ROCKYLINUX", "CENTOS"})

#: Sizes that can be ordered for a server without a flavor, and for additional disks (local or SAN).
CORES = (1, 2, 4, 6, 8, 12, 16, 24, 30, 32, 48, 56, 64)
MEMORY_MB = tuple(
    1024 * gigabytes
    for gigabytes in (*range(1, 17), 24, 32, 48, 60, 64, 96, 120, 128, 192, 240, 242, 256, 384, 448, 512)
)
BOOT_DISKS_GB = (25, 100)
FURTHER_DISKS_GB = (
    *(10, 20, 25, 30, 40, 50, 75, 100, 125, 150, 175, 200, 250, 300, 350, 400, 500, 750),
    *(1000, 1500, 2000),
)

_SIZES = {
    "B1": "1x2 1x4 2x4 2x8 4x8 4x16 8x16 8x32 16x32 16x64 32x64 32x128 48x192",
    "C1": "1x1 2x2 4x4 8x8 16x16 32x32",
    "M1": "1x8 2x16 4x32 8x64 16x128 30x240 48x384 56x448 64x512",
    "U1": "1x2 2x4 4x8",
    "AC1": "8x60 16x120",
    "AC2": "8x60 16x120",
    "ACL": "8x60 16x120",
}
_LOCAL_FAMILIES = frozenset({"BL1", "BL2"})
_FLAVOR = re.compile(r"(?P<family>[A-Z]+\d?)_(?P<cpus>\d+)X(?P<memory>\d+)X(?P<boot>25|100)")


@dataclass(frozen=True, kw_only=True)
class Flavor:
    """A size that is ordered by name: cores, memory and boot disk."""

    family: str
    cpus: int
    memory_mb: int
    boot_gb: int
    #: False for a name of the right form that IBM does not list.
    listed: bool

    @property
    def most_disks(self) -> int:
        """Return how many disks a guest of this flavor may have."""
        return 2 if self.family == "U1" else 5


def flavor(name: str) -> Flavor | None:
    """Parse a name of the form `FAMILY_cpusXmemoryXdisk` (memory in GB); None for any other name."""
    match = _FLAVOR.fullmatch(name)
    if match is None:
        return None
    family, cpus, memory = match["family"], int(match["cpus"]), int(match["memory"])
    local = family in _LOCAL_FAMILIES
    listed = local or f"{cpus}x{memory}" in _SIZES.get(family, "").split()
    return Flavor(
        family=family,
        cpus=cpus,
        memory_mb=memory * 1024,
        boot_gb=int(match["boot"]),
        listed=listed,
    )
