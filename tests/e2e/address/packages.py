"""A package repository on each server, in place of Debian's, so that a test decides which updates exist."""

from tests.e2e.address.site import Site
from tests.e2e.cluster import Member

#: Arguments: name, version, and a command that its installation runs. Each package holds a copy of `sleep`.
_PUBLISH = r"""
set -e
mkdir -p /srv/repository /tmp/package/DEBIAN /tmp/package/usr/bin && cd /srv/repository
printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: a test\n' \
    "$1" "$2" >"$1.control"
cp "$1.control" /tmp/package/DEBIAN/control && cp /usr/bin/sleep "/tmp/package/usr/bin/$1"
printf '#!/bin/sh\n%s\n' "$3" >/tmp/package/DEBIAN/postinst && chmod 0755 /tmp/package/DEBIAN/postinst
dpkg-deb -b /tmp/package "$1.deb" >/dev/null && rm -r /tmp/package
printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %s\n\n' \
    "$1" "$(stat -c %s "$1.deb")" "$(sha256sum <"$1.deb" | cut -c -64)" >>"$1.control"
cat ./*.control >Packages
rm -f /etc/apt/sources.list.d/* /var/lib/apt/lists/_srv*
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list
"""


def publish(site: Site, member: Member, name: str, version: int, postinst: str = "true") -> None:
    """Offer this version on the member's server. Version 1 is also installed."""
    install = f"\ndpkg -i {name}.deb >/dev/null" if version == 1 else ""
    site.cluster.on(member, f"set -- {name} {version} '{postinst}'{_PUBLISH}{install}")


def installed(site: Site, member: Member, name: str) -> str:
    """Return the package's version and state, such as "2 installed"."""
    return site.cluster.on(member, f"dpkg-query -W -f='${{Version}} ${{db:Status-Status}}' {name}")
