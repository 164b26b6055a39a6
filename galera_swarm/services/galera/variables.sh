# shellcheck shell=bash
# The global variables that the entrypoint's functions change while a member runs, each with its meaning and
# its writer. These declarations assign nothing. A background job works on its own copy of the variables, so
# processes communicate only through the state files (docs/internals/member-files.md).
#
# Constants are defined at the top of the file that they belong to. Bash also lets a function use the locals
# of its callers; where the scripts rely on that, the function that owns the locals describes them.

# ---- What the volume holds. find_state and recover_position set these; decide.sh lists the values. ----

declare data           # The kind of data: none, null, foreign, lost, position or unknown.
declare uuid seqno     # The position of the data, or "-".
declare safe           # The flag safe_to_bootstrap, which is only displayed.
declare flaw           # Why the data may not match its position, or "no". prepare_bootstrap sets it too.
declare unknown_reason # Why the kind of data is unknown.

# The fields of grastate.dat, or "-". read_grastate sets them.
declare saved_uuid saved_seqno saved_safe
# The last Primary view, or "-". read_view sets them, and add_members_ahead extends the list of members.
declare view_uuid view_seqno view_members

# ---- The decision. ----

# The output of decide, and its field `verdict` (join, bootstrap, birth, wait or park). choose_action sets
# both. A confirm_* function, or a check that it calls, overwrites them if it refuses the action.
declare verdict action
# The seconds that a peer may take to answer. set_peer_timeout sets it, or else the first query does.
declare peer_timeout
# The random id of this member's attempt to collect votes. confirm_bootstrap sets it.
declare vote_attempt
# Why that attempt failed. collect_votes sets it.
declare vote_refused
# Why etcd vetoes the action, and what would end the veto. The claim_* functions of etcd/discovery.sh set them.
declare refused refused_until
# The donor that a resync named, or nothing if any member may donate. has_wanted_donor sets it.
declare wanted_donor
# This is not empty if the data must be moved aside before an SST. may_overwrite sets it.
declare must_keep_data
# The number of consecutive restarts after a stall, and the value of SECONDS from which the member may join
# again. count_stall sets them.
declare stalls join_not_before

# ---- The server. ----

# This member's address on the network of its peers. run_server sets it.
declare node_address
# The PID of the server, or nothing. start_server sets it, and await_server clears it.
declare server_pid
# The PID of the `tail` that copies the server's log to the container's log. start_server sets it.
declare log_pid
# The functions that run in the background for as long as the container. start_job adds to them.
declare -a member_jobs
# The PIDs of job_restart_loop and guard_resources. start_supervision sets them.
declare -a supervision_pids
# The server's exit status. wait_for_server sets it, and await_server turns it into the container's status.
declare server_status
# This is not empty once the container has been asked to stop. on_stop sets it.
declare stopping
# The exit status of the process that wait_for last waited for. wait_for sets it.
declare waited
# This is not empty if a signal interrupted that wait. The signal handlers set it, and wait_for clears it.
declare signalled

# ---- The initial bootstrap and upgrades. ----

# Why the last step failed. Each function that sets it says so in its comment.
declare failure
# The default database of the init scripts, or nothing. create_declared_database sets it.
declare declared_database
# The PID of the shell that runs the temporary server. start_setup_server sets it.
declare setup_pid
