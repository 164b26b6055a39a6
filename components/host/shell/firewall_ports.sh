# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # components/host/firewall.py prepends the variables
# The part of the firewall script (firewall.sh) for an existing server, which the user has listed instead of
# ordering it. Only the stack's own ports are closed. firewall.sh calls port_rules and replace_table.
#
# peer_ports are open only to the stack's servers, whose addresses are in $state/peers. client_ports are also
# open to trusted_subnets, and to the PORT:NETWORK pairs of public_sources. `private` is the private
# interface, and `command` is iptables or ip6tables. let_pass CHAIN INTERFACE turns each match on stdin into a
# RETURN rule.

peer_sources() { [ "$command" != iptables ] || cat "$state"/peers/* 2>/dev/null | sort -u | sed 's/^/-s /'; }

# $1 chain: answers, the server itself, its containers and the stack's other servers pass.
pass_own() {
  echo "-A $1 -m conntrack --ctdir REPLY -j RETURN"
  for interface in lo $local_bridges; do echo "-A $1 -i $interface -j RETURN"; done
  peer_sources | let_pass "$1" "$private"
}

# Ports are written as 3306/tcp. The interface + stands for every interface.
port_rules() {
  pass_own GALERA-SWARM-INPUT
  for port in $peer_ports; do echo "-A GALERA-SWARM-INPUT -p ${port#*/} --dport ${port%/*} -j DROP"; done
  source_rules '-m tcp --dport' | let_pass GALERA-SWARM-INPUT +
  trusted_sources | let_pass GALERA-SWARM-INPUT "$private"
  for port in $client_ports; do echo "-A GALERA-SWARM-INPUT -p ${port#*/} --dport ${port%/*} -j DROP"; done
  pass_own GALERA-SWARM-DOCKER
  drop_published "$peer_ports"
  source_rules '-m conntrack --ctstate DNAT --ctorigdstport' | let_pass GALERA-SWARM-DOCKER +
  trusted_sources | let_pass GALERA-SWARM-DOCKER "$private"
  drop_published "$client_ports"
}

drop_published() {
  for port in $1; do
    echo "-A GALERA-SWARM-DOCKER -o docker_gwbridge -p ${port#*/} -m conntrack --ctstate DNAT --ctorigdstport ${port%/*} -j DROP"
  done
}

# The same rules for nft. In a table of their own, `accept` only passes a packet on to the other tables.
table_rules() {
  echo 'table inet galera-swarm {'
  echo 'chain own { ct direction reply accept'
  for interface in lo $local_bridges; do echo "iifname \"$interface\" accept"; done | tr + '*'
  cat "$state"/peers/* 2>/dev/null | sed "s/.*/iifname \"$private\" ip saddr & accept/"
  echo '}'
  echo 'chain trusted {'
  for pair in $public_sources; do
    echo "ip saddr ${pair#*:} meta l4proto tcp ct original proto-dst ${pair%:*} accept"
  done
  for subnet in $trusted_subnets; do echo "iifname \"$private\" ip saddr $subnet accept"; done
  echo '}'
  echo 'chain input { type filter hook input priority -1; jump own'
  for port in $peer_ports; do echo "${port#*/} dport ${port%/*} drop"; done
  echo 'jump trusted'
  for port in $client_ports; do echo "${port#*/} dport ${port%/*} drop"; done
  echo '}'
  echo 'chain forward { type filter hook forward priority -1'
  echo 'oifname != "docker_gwbridge" accept; iifname "docker_gwbridge" accept'
  echo 'ct direction original ct status & dnat == 0 drop'
  echo 'jump own'
  for port in $peer_ports; do echo "meta l4proto ${port#*/} ct original proto-dst ${port%/*} drop"; done
  echo 'jump trusted'
  for port in $client_ports; do echo "meta l4proto ${port#*/} ct original proto-dst ${port%/*} drop"; done
  echo '}'
  echo '}'
}

# When it starts, stops or reloads, firewalld may empty every table of iptables, and Docker then publishes its ports again.
# Neither touches this table, so the ports are never open in between.
replace_table() {
  nft list tables >/dev/null 2>&1 || return 0
  { echo 'add table inet galera-swarm; delete table inet galera-swarm'
    [ -z "$private" ] || table_rules; } | nft -f /dev/stdin || complain "nft refuses the rules; check that the kernel has nft_ct"
}
