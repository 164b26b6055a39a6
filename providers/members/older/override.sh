# shellcheck shell=bash
# shellcheck disable=SC1091,SC2154 # The sourced scripts are those of an earlier release.
# `galera-swarm discard` and `force-bootstrap` run this in the container of a parked member (its database server is not
# started). It writes the override, `discard` or `consent` (to bootstrap), and waits until the member acts on it.
#
# member.sh provides keep_dir (the member's files in its volume), phase, note_durably, room_left, say and pause.
# A leftover override would apply after a later crash, so one that has no effect is withdrawn.
set -uo pipefail
: "${program_dir:=/opt/galera-swarm}"
: "${member_log:=/proc/1/fd/1}" # the container's log
. "$program_dir/member.sh"
# These are assigned before the script: the name of the override, its content, and "yes" if the
# member can act on it at once.
declare name value acts_now
readonly wait_seconds=60 max_seconds=900

main() {
    file=$keep_dir/operator/$name
    [[ $(phase) =~ ^(parked|failed)$ ]] || refuse "it is $(phase), and this command works only on a parked member"
    if ! { mkdir -p "${file%/*}" && chmod 0755 "${file%/*}" && note_durably "$file" "$value"; } 2>/dev/null; then
        refuse "its volume cannot be written$(room_left)"
    fi
    { say "the operator's override: $name $value" >>"$member_log"; } 2>/dev/null || :
    if [[ $acts_now != yes ]]; then
        printf 'has the override, and acts on it when a member is Primary\n'
        return
    fi
    trap 'rm -f "$file"' EXIT
    await_effect || refuse "it is $(phase) after $SECONDS s for another reason, and the override was withdrawn: see galera-swarm status"
}

await_effect() {
    local until=$((SECONDS + wait_seconds)) current_phase
    while ((SECONDS < until && SECONDS < max_seconds)); do
        current_phase=$(phase)
        case $name/$current_phase in
        discard/joining) printf 'takes the data of the Primary\n' && return ;;
        */primary) printf 'is Primary\n' && return ;;
        consent/bootstrapping | discard/failed) until=$((SECONDS + wait_seconds)) ;; # recovery may take long
        esac
        pause 0.5
    done
    return 1
}

refuse() {
    printf '%s\n' "$1" >&2
    exit 1
}

main
