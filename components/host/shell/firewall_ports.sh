# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # the names are assigned from the plan, in front of this part
# The rules for an existing server: only the stack's own ports are closed, and everything else is left to its owner.

peer_sources() { [ "$command" != iptables ] || cat "$state"/peers/* 2>/dev/null | sort -u | sed 's/^/-s /'; }

# $1 chain: answers, the server itself, its containers and the stack's other servers pass.
pass_own() {
  echo "-A $1 -m conntrack --ctdir REPLY -j RETURN"
  for interface in lo $local_bridges; do echo "-A $1 -i $interface -j RETURN"; done
  peer_sources | let_pass "$1" "$private"
}

# Ports are written as 3306/tcp.
port_rules() {
  pass_own GALERA-SWARM-INPUT
  for port in $peer_ports; do echo "-A GALERA-SWARM-INPUT -p ${port#*/} --dport ${port%/*} -j DROP"; done
  trusted_sources | let_pass GALERA-SWARM-INPUT "$private"
  for port in $client_ports; do echo "-A GALERA-SWARM-INPUT -p ${port#*/} --dport ${port%/*} -j DROP"; done
  pass_own GALERA-SWARM-DOCKER
  trusted_sources | let_pass GALERA-SWARM-DOCKER "$private"
  for port in $client_ports; do
    echo "-A GALERA-SWARM-DOCKER -o docker_gwbridge -p ${port#*/} -m conntrack --ctstate DNAT --ctorigdstport ${port%/*} -j DROP"
  done
}
