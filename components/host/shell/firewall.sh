# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # components/host/firewall.py prepends the variables
# The body of /usr/local/sbin/galera-swarm-firewall, which loads a server's iptables rules. Its argument is:
#   start (default)   load the rules; run by host preparation
#   boot              the same with retries; run before Docker starts
#   keep CHECKSUM     load them again if they have changed; run every few seconds by priority_program.sh
#   remove            take the rules out
#
# `closes` is yes if the firewall is enabled. `public` and `private` are the interfaces to filter; an empty
# one stays open. `command` is iptables or ip6tables. The *_rules functions print input for iptables-restore,
# or matches that let_pass turns into such input. `stateless` holds the matches for ICMP and DHCP. peer_ports
# is set only on an existing server, where firewall_ports.sh adds port_rules and replace_table.
#
# The chains are GALERA-SWARM-INPUT for the server itself, GALERA-SWARM-DOCKER for forwarded packets, and
# GALERA-SWARM-ROUTED for the containers' own addresses. jump_first COMMAND CHAIN TARGET yes|no deletes the
# jumps from CHAIN to TARGET, and with yes inserts one at the top. `state` is our directory on the server.

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

complain() {
  echo "galera-swarm: firewall: $*" >&2
  exit 1
}

# The interface that carries address $2. Early in a boot it may not have it yet: then the name of the last time, kept under $1.
interface_of() {
  [ -n "$2" ] || return 0
  name="$(ip -o addr show to "$2" 2>/dev/null | awk '{ print $2; exit }')"
  last="$(cat "$state/interface.$1" 2>/dev/null || true)"
  name="${name:-$last}"
  [ "$name" = "$last" ] || echo "$name" >"$state/interface.$1" # a full disk must not keep the ports open
  [ -n "$name" ] || complain "no interface carries the $1 address $2; look at 'ip addr' and run again"
  echo "$name"
}

# Wherever sshd listens it stays reachable, whatever the plan says.
open_ssh_ports() {
  { for port in $ssh_ports; do echo "$port"; done
    sshd -T 2>/dev/null | awk '$1 == "port" { print $2 }' || true; } | sort -un
}

# $1 chain, $2 interface, then the address family's own lines on stdin.
let_pass() { while read -r rule; do echo "-A $1 -i $2 $rule -j RETURN"; done; }

input_rules() {
  cat <<END
-m conntrack --ctstate RELATED,ESTABLISHED
$1
END
  open_ssh_ports | while read -r port; do echo "-p tcp -m tcp --dport $port"; done
}

# A neighbour who has a route to a container's own address reaches nothing there: only what came in by a published port, and was
# translated for it, passes. Answers pass too, and so does what containers send: that is for Docker's own rules.
container_rules() {
  for bridge in $container_bridges; do echo "-A GALERA-SWARM-ROUTED -i $bridge -j RETURN"; done
  for bridge in $container_bridges; do
    echo "-A GALERA-SWARM-ROUTED -o $bridge -m conntrack ! --ctstate DNAT --ctdir ORIGINAL -j DROP"
  done
  echo '-A GALERA-SWARM-DOCKER -j GALERA-SWARM-ROUTED'
}

# The networks are IPv4's: over IPv6 nobody on the private side is trusted.
trusted_sources() { [ "$command" != iptables ] || for subnet in $trusted_subnets; do echo "-s $subnet"; done; }

# The ports that are open to listed IPv4 networks only, written as PORT:NETWORK. $1 matches the port.
source_rules() {
  [ "$command" != iptables ] || for pair in $public_sources; do echo "-s ${pair#*:} -p tcp $1 ${pair%:*}"; done
}

# closed_ports, written as 2377/tcp, answer only the servers in $state/swarm-peers, a NAME ADDRESS on each line. A new server
# gets that file before it joins the swarm. One that is already a node must not shut its peers out while it waits for the file.
swarm_rules() {
  echo ':GALERA-SWARM-PEERS - [0:0]'
  [ "$closes" = yes ] && [ -s "$state/swarm-peers" ] || return 0
  for interface in lo $container_bridges; do echo "-A GALERA-SWARM-PEERS -i $interface -j RETURN"; done
  echo '-A GALERA-SWARM-PEERS -m conntrack --ctdir REPLY -j RETURN'
  [ "$command" != iptables ] || awk '{ print "-A GALERA-SWARM-PEERS -s " $2 " -j RETURN" }' "$state/swarm-peers"
  echo '-A GALERA-SWARM-PEERS -j DROP'
  for port in $closed_ports; do
    echo "-A GALERA-SWARM-INPUT -p ${port#*/} --dport ${port%/*} -j GALERA-SWARM-PEERS"
    echo "-A GALERA-SWARM-DOCKER -p ${port#*/} -m conntrack --ctstate DNAT --ctorigdstport ${port%/*} -j GALERA-SWARM-PEERS"
  done
}

# Old jumps go and the new one comes first, within the transaction.
jump_first() {
  "$1" -w 10 -S "$2" | grep -xF -e "-A $2 -j $3" | sed 's/^-A /-D /' || true
  [ "$4" = no ] || echo "-I $2 1 -j $3"
}

rules_for() {
  command="$1" stateless="$2"
  echo '*filter'
  echo ':GALERA-SWARM-INPUT - [0:0]'
  echo ':GALERA-SWARM-DOCKER - [0:0]'
  echo ':GALERA-SWARM-ROUTED - [0:0]'
  "$command" -w 10 -S DOCKER-USER >/dev/null 2>&1 || echo ':DOCKER-USER - [0:0]'
  [ -z "${closed_ports:-}" ] || swarm_rules
  [ "$closes" = no ] || container_rules
  if [ -n "$public" ]; then
    { input_rules "$stateless"
      source_rules '-m tcp --dport'
      for port in $public_ports; do echo "-p tcp -m tcp --dport $port"; done; } | let_pass GALERA-SWARM-INPUT "$public"
    echo "-A GALERA-SWARM-INPUT -i $public -j DROP"
    { echo '-m conntrack --ctstate RELATED,ESTABLISHED'
      source_rules '-m conntrack --ctstate DNAT --ctorigdstport'
      for port in $public_ports; do echo "-p tcp -m conntrack --ctstate DNAT --ctorigdstport $port"; done; } | let_pass GALERA-SWARM-DOCKER "$public"
    echo "-A GALERA-SWARM-DOCKER -i $public -j DROP"
  fi
  if [ -n "$private" ] && [ -n "${peer_ports:-}" ]; then
    port_rules
  elif [ -n "$private" ]; then
    { input_rules "$stateless"
      trusted_sources; } | let_pass GALERA-SWARM-INPUT "$private"
    echo "-A GALERA-SWARM-INPUT -i $private -j DROP"
    { echo '-m conntrack --ctstate RELATED,ESTABLISHED'
      trusted_sources; } | let_pass GALERA-SWARM-DOCKER "$private"
    echo "-A GALERA-SWARM-DOCKER -i $private -j DROP"
  fi
  jump_first "$command" INPUT GALERA-SWARM-INPUT "$closes"
  if "$command" -w 10 -S DOCKER-USER >/dev/null 2>&1; then
    jump_first "$command" DOCKER-USER GALERA-SWARM-DOCKER "$closes"
  elif [ "$closes" = yes ]; then
    echo '-I DOCKER-USER 1 -j GALERA-SWARM-DOCKER'
  fi
  jump_first "$command" FORWARD DOCKER-USER yes
  echo COMMIT
}

apply() {
  rules="$(rules_for "$1" "$2")"
  echo "$rules" | "$1-restore" -w 10 -n || complain "$1 refuses the rules; check that the kernel has conntrack"
}

# Nothing comes in over IPv6 where the kernel has none, or where the public interface takes no part in it.
ipv6_is_off() { [ ! -e /proc/net/if_inet6 ] || [ "$(cat "/proc/sys/net/ipv6/conf/$public/disable_ipv6" 2>/dev/null)" = 1 ]; }

# At a boot an interface may come late, and others may hold the lock.
if [ "${1:-start}" = boot ]; then
  for pause in 1 2 4 8 15 30; do
    if sh "$0"; then exit 0; fi
    sleep "$pause"
  done
  exec sh "$0"
fi

# The rules as the kernel has them, without those of others.
loaded_rules() {
  for command in iptables ip6tables; do
    "$command" -w 10 -S | grep -e GALERA-SWARM -e '-j DOCKER-USER$' || true
  done
  [ -z "${peer_ports:-}" ] || nft list table inet galera-swarm || true
} 2>/dev/null

# Two runs at once could leave the older rules. Any user can hold this lock, so it only delays a run.
mkdir -p "$state"
exec 8<"$state"
flock -w 10 8 || true

# `keep CHECKSUM` loads the rules again unless they still have the checksum that its last run printed.
case "${1:-start}" in
  keep)
    [ "$closes" = yes ] && [ ! -e "$state/firewall.removed" ] || exit 0
    if [ "$(loaded_rules | cksum)" = "${2:-}" ]; then echo "$2" && exit 0; fi
    case "${2:-}" in [0-9]*) echo "galera-swarm: firewall: the rules were changed or flushed; loading them again" >&2 ;; esac
    ;;
  remove)
    closes=no public_address='' private_address=''
    touch "$state/firewall.removed" || true
    ;;
  *) rm -f "$state/firewall.removed" ;;
esac
public="$(interface_of public "$public_address")"
private="$(interface_of private "$private_address")"

[ -z "${peer_ports:-}" ] || replace_table
apply iptables "-p icmp
-p udp -m udp --sport 67 --dport 68"
if ip6tables -w 10 -S INPUT >/dev/null 2>&1; then
  apply ip6tables "-p ipv6-icmp
-p udp -m udp --sport 547 --dport 546"
elif [ -n "$public" ] && ! ipv6_is_off; then
  complain "ip6tables fails, and $public would stay open over IPv6; look at 'ip6tables -S', or switch IPv6 off there"
fi

# The other tool may still be at work, so a checksum counts only when two loads in a row have given it.
if [ "${1:-start}" = keep ]; then
  checksum="$(loaded_rules | cksum)"
  if [ "${2:-}" = "new $checksum" ]; then echo "$checksum"; else echo "new $checksum"; fi
fi
