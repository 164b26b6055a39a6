# shellcheck shell=bash
# shellcheck source=/dev/null
# shellcheck disable=SC2154 # names of the files sourced here, and of the line that comes before this script
# Runs in the container of a parked member: writes the operator's override and waits until the member acts on it.
#
# A leftover override would apply after a later crash, so one that has no effect is withdrawn.
set -uo pipefail
: "${program_dir:=/opt/galera-swarm}"
: "${member_log:=/proc/1/fd/1}" # the container's log
. "$program_dir/member.sh"
readonly patience=60 longest=900

main() {
    file=$keep_dir/operator/$word
    [[ $(phase) =~ ^(parked|failed)$ ]] || refuse "it is $(phase), and this command works only on a parked member"
    if ! { mkdir -p "${file%/*}" && chmod 0755 "${file%/*}" && note_durably "$file" "$value"; } 2>/dev/null; then
        refuse "its volume cannot be written$(room_left)"
    fi
    { say "the operator's override: $word $value" >>"$member_log"; } 2>/dev/null || :
    if [[ $acts_now != yes ]]; then
        printf 'has the word, and acts on it when somebody is Primary\n'
        return
    fi
    trap 'rm -f "$file"' EXIT
    await_deed || refuse "it is $(phase) after $SECONDS s for another reason, and the override was withdrawn: see galera-swarm status"
}

await_deed() {
    local until=$((SECONDS + patience)) now
    while ((SECONDS < until && SECONDS < longest)); do
        now=$(phase)
        case $word/$now in
        discard/joining) printf 'takes the data of the Primary\n' && return ;;
        */primary) printf 'is Primary\n' && return ;;
        consent/bootstrapping | discard/failed) until=$((SECONDS + patience)) ;; # recovery may take long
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
