# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the names are assigned from the plan, in front of this part
# Writes the stack's other servers into /etc/hosts.

set_neighbours() { hosts_block stack ${neighbour_lines[@]+"${neighbour_lines[@]}"}; }
