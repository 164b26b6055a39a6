"""Names in the members' scripts say what they hold or do. Comments and messages may still use these words."""

import re

from components.galera.script_comments import without_comments
from tests.member_scripts import SOURCE

#: Commands of every release use these in running members, and the official image's init scripts the last.
RELEASED = {"say", "note", "noted", "note_durably", "_note_durably", "read_note", "keep_dir", "mysql_note"}
#: Former names that the patterns below do not cover.
RETIRED = """
    _as_release _decide_answer _decide_read _decide_valid _etcd_ask _left_behind _living_lease _silent
    _unregistered _vote_to_join _with_their_views a a_younger_one_serves a_younger_one_took_over able
    again_seconds all_know_events alters an_older_one_serves await_its_server await_limit balanced_hosts
    begin_looks beside by_seniority cannot_note childless closer computing contend count_ahead crowded_login
    demand_tls demotion_mark deserted draft end_idle end_idle_script end_largest_sessions end_lock_holders
    end_looks end_pausing end_sessions end_stall end_transfer etcd_keep events_here events_left events_turn
    everybody examiner first_refused follow_growth follow_register foreign_accounts free_since fresh_us
    from_hosts further give_events_to give_votes_back handover_began has_cut have_time_zones hold_volume
    holder_of hosts_behind how_names_are_kept in_one_view inside_of is is_another is_time_to_look its_joiner
    its_series joins_from juniors keep_seconds kept_seconds kill_balanced leave_events leave_stalled
    leave_to_vote leaves_events lessons lineage_half lineage_longer listening_among locally lock_turns
    log_in_to_end make_declared_database make_register mark_unlogged met_primary mine nameless news no_verdict
    of_epoch of_events one only_reads own_way paces passed_on pinned place prepare_places primary_history
    put_refused_away question read_last_service read_quiet read_service record_unproven refuse_claim
    register_begun register_statuses relieve_cluster renew_accounts renew_system_tables renew_tables resign
    runners runs_events runs_in_component sample_work say_error scheduler_unset seniors serves_file
    set_ask_limit settle settle_in silence_reported statements_against_declared stepping_down stock_scripts
    switch_scheduler synced_by tables_fit take_tls_file take_turn taught trouble undone unpacked unproven
    unrecovered_state view_now vote_to_join wanteds watch_change way whole_question why win_votes without_own
    word
"""
#: Words in names, and what to write instead.
FORMER = {
    r"^(see|look|looks|looker|tell|hears?|heard|consider|judged?|play)": "check, poll, report, evaluate, run",
    r"^keep(?! seconds)|^keeps": "a name that ends in _loop, or save",
    r"^(notes?|noting|remember|remembered)": "record, known",
    r"^asks?|asked|askers?|patiently": "query, request, check",
    r"patience|longest|^most": "timeout, max",
    r"pace": "interval",
    r"at work|works|stands still": "is running, is active, is unchanged",
    r"leavers?|see off|go aside|come back": "stopping balancer, drain, resume",
    r"promises?|promised": "vote",
    r"seal|sealed": "signature",
    r"parting|parted|apart": "fork, diverged, disjoint",
    r"given|gives": "donor",
    r"stranded|stranding|void|lonely|mute|put out": "stuck, aborted, nonprimary, unresponsive, evicted",
    r"doubts?|doubtful|learn|learnt": "failed checks, update",
    r"wish|wished|somebody|nobody|company|strange": "request, peer, view, foreign",
    r"founding|found cluster|made": "install, create",
    r"(server|tables) line": "series",
}
#: A function's definition, or the use of a variable, in bash or perl.
_NAME = re.compile(
    r"^(\w+)\(\) |^sub (\w+)|\$\{?[#!]?([a-z_]\w*)|^\s*(?:local|readonly) (?:-\w )?(\w+)", re.M
)


def unclear_names(script: str) -> dict[str, str]:
    """Return each unclear name with advice."""
    found = {}
    for name in {"".join(groups) for groups in _NAME.findall(script)} - RELEASED:
        if name in RETIRED.split():
            found[name] = "a name that says what it holds or does"
        for word, instead in FORMER.items():
            if re.search(rf"\b({word})\b", name.replace("_", " ").strip()):
                found[name] = instead
    return found


def test_unclear_names_are_found() -> None:
    script = (
        'keep_noting() { note "$keep_dir/why" "${one:-$patience_news}"; say "see one"; }\nsub tell_room {'
    )
    assert sorted(unclear_names(script)) == ["keep_noting", "one", "patience_news", "tell_room"]


def test_names_say_what_they_hold_or_do() -> None:
    paths = [path for path in SOURCE.rglob("*") if path.is_file()]
    paths += [SOURCE.parent / name for name in ("backup/member/beside", "load_balancer/serve")]
    found = {path: unclear_names(without_comments(path.name, path.read_text())) for path in paths}
    assert {path: names for path, names in found.items() if names} == {}
