# shellcheck shell=bash
# What the owners of the servers in test_first_use.py have set up. The firewalls keep their default settings, and allow
# the other servers, whose addresses are the arguments, only what docs/how-to/existing-servers.md asks for.
export DEBIAN_FRONTEND=noninteractive

add_packages() {
  local install=(apt-get install -y -qq --no-install-recommends "$@")
  "${install[@]}" || { apt-get update -qq && "${install[@]}"; }
} >/dev/null

start_ufw() {
  add_packages ufw
  ufw limit 22/tcp
  for peer; do
    ufw allow from "$peer" to any port 2377,7946 proto tcp
    ufw allow from "$peer" to any port 4789,7946 proto udp
  done
  ufw --force enable
}

# Without systemd, which Debian's testing suite cannot boot on version 1 of cgroups.
start_firewalld() {
  local rules=()
  add_packages firewalld iptables
  for peer; do
    for port in '2377 protocol=tcp' '7946 protocol=tcp' '7946 protocol=udp' '4789 protocol=udp'; do
      rules+=(--add-rich-rule="rule family=ipv4 source address=$peer port port=$port accept")
    done
  done
  firewall-offline-cmd "${rules[@]}"
  mkdir -p /run/dbus
  dbus-daemon --system
  firewalld
  timeout 120 sh -c 'until firewall-cmd --state; do sleep 1; done'
}

start_docker_with_containerd_store() {
  mkdir -p /etc/docker
  echo '{"features": {"containerd-snapshotter": true}, "log-opts": {"max-size": "7m"}}' >/etc/docker/daemon.json
  add_packages docker.io docker-cli
  service docker start || true
  timeout 120 sh -c 'until docker info; do sleep 1; done'
} >/dev/null

# Until /etc/apt/preferences.d/docker is removed, apt offers the Docker of Debian 13.
offer_docker_26() {
  sed -n '1s/ forky / trixie /p' /etc/apt/sources.list >/etc/apt/sources.list.d/trixie.list
  printf 'Package: docker.io docker-cli containerd runc\nPin: release n=trixie\nPin-Priority: 990\n' >/etc/apt/preferences.d/docker
  apt-get update -qq
}
