#!/bin/bash
# Sets a sandbox container up like a server that its owner has already configured, to test servers.existing.
# plain.py runs it once inside the container. ssh_from is the only address that may log in, or `*`.
set -euo pipefail
user="$1" port="$2" ssh_from="$3" mtu="$4" with_docker="$5"
export DEBIAN_FRONTEND=noninteractive

install_packages() {
  apt-get install -y -qq --no-install-recommends "$@" || { apt-get update -qq && apt-get install -y -qq --no-install-recommends "$@"; }
} >/dev/null </dev/null

add_user() {
  install_packages sudo
  useradd --create-home --shell /bin/bash --password '*' "$user"
  echo "$user ALL=(ALL) NOPASSWD: ALL" >"/etc/sudoers.d/$user"
  mv /root/.ssh "/home/$user/"
  chown -R "$user:" "/home/$user/.ssh"
}

# Sets the MTU now and at every boot.
set_mtu() {
  printf '#!/bin/sh\nip link set eth0 mtu %s\n' "$mtu" >/etc/rc2.d/S00mtu
  chmod 0755 /etc/rc2.d/S00mtu
  /etc/rc2.d/S00mtu
}

# Installs Docker with a container that answers "ok" on port 8080. Its image is made from this server's perl,
# so that no registry is needed.
add_docker() {
  mkdir -p /etc/docker
  printf '{\n    "labels": ["owner=somebody"],\n    "log-opts": {"max-size": "7m"}\n}\n' >/etc/docker/daemon.json
  install_packages docker.io iptables '?exact-name(docker-cli)'
  service docker start >/dev/null </dev/null || true
  timeout 60 sh -c 'until docker info >/dev/null 2>&1; do sleep 0.2; done'
  { echo /usr/bin/perl; ldd /usr/bin/perl | grep -o '/[^ ]*'; } | tar -chf - -T - 2>/dev/null | docker import - owners-app >/dev/null
  docker run --detach --name owners-app --restart unless-stopped --publish 8080:8080 owners-app /usr/bin/perl -e '
    $SIG{TERM} = sub { exit }; $SIG{PIPE} = "IGNORE";
    socket(S, 2, 1, 0); bind(S, pack("S n x12", 2, 8080)); listen(S, 5);
    while (accept(C, S)) { print C "ok\n"; close(C) }' >/dev/null
}

main() {
  [ "$user" = root ] || add_user
  [ "$mtu" = 1500 ] || set_mtu
  [ "$with_docker" = no ] || add_docker
  printf 'Port %s\nAllowUsers %s@%s\n' "$port" "$user" "$ssh_from" >/etc/ssh/sshd_config.d/20-owner.conf
  service ssh restart >/dev/null
}

main </dev/null
