#!/bin/bash
# Decides the next action of a member that has started but runs no server yet.
#
# This is a pure function: it reads a table on stdin, prints a verdict on stdout, and uses only bash builtins.
# The order of the table's lines does not affect the verdict. docs/explanation/recovery.md describes the
# rules.
#
# The table has these lines:
#   self NAME              the deciding member; its own answer is among the answers
#   absent NAME,NAME       members that the operator declared permanently gone (absent_members)
#   waited long            a Primary component has had time to notice that this member was gone
#   answer KEY=VALUE ...   one line for each answer received; "-" is an empty value
#
# An answer has these fields:
#   member    the member's name
#   epoch     a random id, which is new each time the member recovers its position
#   address   where it can be joined
#   phase     recovering, failed, parked, birth (the initial bootstrap), joining, bootstrapping, primary,
#             nonprimary or stopping
#   data      none       it has no data directory
#             null       the data is half overwritten, discarded or inconsistent
#             foreign    the data never was in a cluster
#             lost       the data has lost its position
#             position   the data is at uuid:seqno
#             unknown    this is not determined (yet)
#   uuid      the cluster UUID of its data, or of the cluster when it is Primary
#   seqno     its final recovered position; if that is lost, the last one recorded
#   safe      safe_to_bootstrap, which is displayed but never used
#   permit    yes if its volume has an unused bootstrap permit, and any data was created under that permit
#   discard   the operator's override of what it may delete: a UUID, foreign or unusable
#   consent   the operator's override: it may bootstrap from uuid:seqno without a view, or with lost or
#             inconsistent data
#   flaw      no, or one of these
#             ddl            a schema change or the last write may be incomplete
#             inconsistent   Galera found that the data differs from the cluster's
#             filled         its last schema change was CREATE TABLE ... SELECT, and that table has rows
#             unfilled       the same, but that table has no rows
#   view      the members of the last Primary view that it recorded; view_uuid and view_seqno identify
#             that view, and view_seqno is -1 if unknown
#   quiet     if its data ends in a run of view changes, the first seqno of that run
#   ahead     the members of a Primary component that continued without transactions which it holds
#   line      its server's release series, such as 1011 for 10.11
#   lineage   SEQNO/ID,...: the points at which the cluster was bootstrapped again or promoted, oldest first
#
# The verdict has one KEY=VALUE per line:
#   verdict   join, bootstrap, birth, wait (which ends by itself) or park (needs a member or the operator)
#   code      the reason code for programs (report in member.sh)
#   reason    one sentence
#   until     what ends a wait or a park
#   winner    the member that bootstraps, if known
#   voters    bootstrap: whose votes are needed; that is every other member that answered, which includes
#             all required ones
#   view      the last Primary view that the verdict rests on, if any: UUID:SEQNO and its members
#   primaries join: the members that are Primary
#   lineage   join: the lineage of the component to join
#   discard   join: yes if joining deletes data and the operator has allowed that; views if it deletes
#             only view changes
#   ahead     park: the members of the Primary component that continued without this member's transactions

. "${BASH_SOURCE[0]%/*}/lineage.sh"
. "${BASH_SOURCE[0]%/*}/table.sh"
. "${BASH_SOURCE[0]%/*}/answers.sh"
. "${BASH_SOURCE[0]%/*}/join.sh"
. "${BASH_SOURCE[0]%/*}/preconditions.sh"
. "${BASH_SOURCE[0]%/*}/last_view.sh"
. "${BASH_SOURCE[0]%/*}/winner.sh"

# The first rule that applies decides. A rule, like each _park_, _wait_ and _hold_ function within it, either
# prints a verdict and returns 0, or prints nothing and returns 1. Besides its arguments it reads only the
# parsed table, which it never changes. A list is a string of names separated by commas.
#   self, absent, waited   the table's lines of these names
#   answered               the members with exactly one valid answer, sorted by name
#   known[MEMBER]          set for the same members
#   conflict[MEMBER]       set if two containers answered under that name
#   field[MEMBER.KEY]      the values of its answer
decide() {
    local LC_ALL=C
    local self="" absent="" waited="" member
    local -A known=() epoch_of=() conflict=() field=()
    _parse_table || return 1
    local -a answered=("${!known[@]}")
    _sort answered

    if _wait_for_own_answer; then return; fi
    if _rule_join_primary; then return; fi                # 1
    if _rule_wait_for_changing_peers; then return; fi     # 2
    if _rule_park_with_damaged_data; then return; fi      # 3
    if _rule_initial_bootstrap; then return; fi           # 4
    if _rule_park_without_data; then return; fi           # 5
    if _rule_park_for_different_clusters; then return; fi # 6

    local view="" required=""
    _find_last_view view required
    if _rule_park_without_last_view "$view" "$required"; then return; fi     # 7
    if _rule_park_for_unknown_positions "$view" "$required"; then return; fi # 8
    if _rule_park_for_diverged_members "$view" "$required"; then return; fi  # 9
    _rule_elect_highest_position "$view" "$required"                         # 10
}

_wait_for_own_answer() {
    if [[ -n $self && -n ${conflict[$self]-} ]]; then
        _verdict wait duplicate-name "another container answers as $self" "only one of them runs"
    elif [[ -z $self || -z ${known[$self]-} || ${field[$self.phase]} != parked ]]; then
        _verdict wait recovering "this member has not reported its own state yet" "its position is known"
    else
        return 1
    fi
}

if [[ ${BASH_SOURCE[0]} == "$0" ]]; then
    set -uo pipefail
    decide
fi
