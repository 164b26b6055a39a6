# shellcheck shell=bash
# Kills a Galera member's database server that thrashes. Without memory, the kernel keeps evicting and
# rereading the server's program instead of killing it, and the member's supervisor starves with it. The
# member then restarts and rejoins by IST. This file is part of a root service on each machine
# (priority_program.sh), outside the containers, which runs watch_for_thrashing in the background.
#
# A sample is taken every 2 seconds. A server is killed if, for silent_samples in a row, it answers no health
# poll and moves fewer than least_work bytes in all, yet has least_faults major page faults (stat[11]).
# A server that only lacks CPU, or waits for a lock or a slow disk, has no such faults.
#
# The supervisor keeps these files in its container, which are read through /proc/PID/member_notes:
#   was_primary   exists once the server has joined; until then (crash recovery, SST) it is never killed
#   serves        the last health poll, as TIME HEALTH REASON; read into `polled` and `answer`
#   memory_short  empty while the member's guard finds memory to spare; earlier releases may lack it
#   phase         what the member does, such as `stopping`
#   step_down     exists if the member has asked for a restart of its server
#
# watched[PID] is "SAMPLES WORK FAULTS POLLED": the samples since the last sign of life, the byte and fault
# counters at that sign, and the time of the last poll. `workers` lists the /proc directories of the database
# servers and backup programs; `place` is one such directory.
#
# The whole machine may be out of memory, and then spends its CPU on evicting pages. So a sample starts no
# process, does not call Docker, and reads only the members' processes. For the same reason, the pause is a
# read that times out on the silent pipe `never`.

proc_dir=/proc
member_notes=root/dev/shm/galera-swarm
# Samples are counted, not timed, so that a frozen machine does not use them up. Each fault reads ahead, so a server
# that thrashes may have only five a second.
silent_samples=10 least_faults=100 least_work=$((1 << 20))

watch_for_thrashing() {
  local never
  local -A watched=()
  renice -20 -p "$BASHPID" >/dev/null 2>&1
  exec {never}<> <(:)
  while :; do
    sample_servers
    read -r -t 2 -u "$never"
  done
}

sample_servers() { # keeps `watched`, by PID
  local place name pid
  local -a servers=() workers=()
  for pid in "${!watched[@]}"; do
    [[ -e $proc_dir/$pid/$member_notes/was_primary ]] || unset "watched[$pid]"
  done
  for place in "$proc_dir"/[0-9]*; do
    [[ -e $place/$member_notes/was_primary ]] || continue
    { read -r name <"$place/comm"; } 2>/dev/null || continue
    case $name in
      mariadbd | mysqld) servers+=("${place##*/}") workers+=("$place") ;;
      mariadb-backup | mariabackup | xtrabackup) workers+=("$place") ;;
    esac
  done
  for pid in "${servers[@]}"; do sample_server "$pid"; done
}

sample_server() { # PID
  local place=$proc_dir/$1 polled="" answer="" work faults samples work_before faults_before polled_before
  local -a stat
  { read -ra stat <"$place/stat"; } 2>/dev/null || return 0
  faults=${stat[11]}
  [[ ! -f $place/$member_notes/serves ]] || { read -r -n 200 polled _ answer <"$place/$member_notes/serves"; } 2>/dev/null
  read -r samples work_before faults_before polled_before <<<"${watched[$1]:-}"
  ! has_spare_memory "$place" || answer=""
  if [[ -z $samples || ($polled != "$polled_before" && $answer != 'no answer over SQL'*) ]] || stops_from_swap "$place"; then
    watched[$1]="0 0 $faults $polled"
    return
  fi
  read_work "$place"
  if ((samples == 0 || work < work_before || work - work_before >= least_work)); then
    watched[$1]="1 $work $faults $polled"
  elif ((samples < silent_samples || faults - faults_before < least_faults)); then
    watched[$1]="$((samples + 1)) $work_before $faults_before $polled"
  else
    echo "killing the database server $1: it is out of memory, and has stopped working" >&2
    kill -KILL "$1"
    unset "watched[$1]"
  fi
}

# Answers to clients without TLS count as no work, since /proc/PID/io omits send and recv. So a server that is only
# too busy for the polls must be told apart. A new poll, even a failed one, shows that the member's guard can run too.
has_spare_memory() { [[ -f $1/$member_notes/memory_short && ! -s $1/$member_notes/memory_short ]]; } # SERVER_DIRECTORY

# A shutdown reads its pages back from swap only to free them, so it progresses by faults alone. The member kills one
# that stands still (kill_when_idle).
stops_from_swap() { # SERVER_DIRECTORY
  local phase="" status=""
  [[ ! -f $1/$member_notes/phase ]] || { read -r -n 20 phase <"$1/$member_notes/phase"; } 2>/dev/null
  [[ $phase == stopping || -e $1/$member_notes/step_down ]] || return 1
  { read -r -d '' status <"$1/status"; } 2>/dev/null
  [[ $status =~ VmSwap:[[:space:]]+[1-9] ]]
}

# The bytes that the server and a donor's backup program have moved, which show that a shutdown or an SST progresses.
# read_bytes is left out, because it includes the faults.
read_work() { # SERVER_DIRECTORY; reads workers, and sets work
  local place name value
  work=0
  for place in "${workers[@]}"; do
    [[ $place/ns/pid -ef $1/ns/pid ]] || continue
    while read -r name value; do
      case $name in rchar: | wchar: | write_bytes:) work=$((work + value)) ;; esac
    done 2>/dev/null <"$place/io"
  done
}
