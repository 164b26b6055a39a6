#!/bin/bash
# Run on a Debian server: offers the installed Docker to apt under the names and conflicts of Docker's own packages.
set -euo pipefail
mkdir /srv/docker-ce
cd /srv/docker-ce

repack() {
  local name="$1" relations="$2" file
  shift 2
  mkdir -p "$name/DEBIAN"
  for file in $([ $# -eq 0 ] || dpkg -L "$@"); do
    if [ ! -d "$file" ] && [ -e "$file" ] && [[ "$file" != /etc/* ]]; then mkdir -p "$name${file%/*}" && cp -a "$file" "$name$file"; fi
  done
  printf 'Package: %s\nVersion: 99\nArchitecture: all\nMaintainer: nobody\nDescription: repacked\n%b\n' "$name" "$relations" >"$name/DEBIAN/control"
  printf '#!/bin/sh\nsystemctl unmask docker.service docker.socket containerd.service\nsystemctl daemon-reload\n' >"$name/DEBIAN/postinst"
  chmod 0755 "$name/DEBIAN/postinst"
  dpkg-deb -Znone --build "$name" "$name.deb" >/dev/null
  rm -r "$name"
  dpkg-deb -f "$name.deb"
  printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$name.deb" "$(stat -c %s "$name.deb")" "$(sha256sum <"$name.deb" | cut -d ' ' -f 1)"
}

{
  repack docker-ce 'Conflicts: docker.io\nDepends: containerd.io, docker-ce-cli, iptables' docker.io
  repack docker-ce-cli 'Section: admin'
  repack containerd.io 'Conflicts: containerd, runc\nProvides: containerd, runc' containerd runc
} >Packages
echo 'deb [trusted=yes] file:/srv/docker-ce ./' >/etc/apt/sources.list.d/docker.list
