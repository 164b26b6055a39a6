"""Derives the members' extra `wsrep_provider_options`, and the supervisor's timeouts that must match.

The options extend or override those in services/supervisor/flavors/options.py. A "watchdog" is a task of the
supervisor that reacts to a silent peer or a stall. Durations such as PT3S are in ISO 8601.
"""

from galera_swarm.settings import provider_options
from galera_swarm.settings.model.database import SILENCE_VARIABLE, Database

#: Galera's own defaults, which `failureDetection: fast` shortens. Across datacenters one member relays the
#: messages for its segment, so a dead one's connection (peer_timeout) has to be dropped well before the
#: members behind it are suspected.
_TOLERANT = {
    "gmcast.peer_timeout": "PT3S",
    "evs.suspect_timeout": "PT5S",
    "evs.inactive_timeout": "PT15S",
    "evs.install_timeout": "PT7.5S",
    "pc.wait_prim_timeout": "PT30S",
}
#: The default windows, 4 and 2, would allow a member only two messages per round trip. Within a datacenter,
#: join messages are repeated sooner (options.py): Galera often drops one, and writes wait for the repetition.
_WAN = {"evs.join_retrans_period": "PT1S", "evs.send_window": "512", "evs.user_send_window": "256"}

#: These are added to the limits of the members' own watchdogs, which must not act before Galera does. With
#: _TOLERANT it suspects a silent member 3.5 s later than with `fast`.
_PATIENT_WATCHDOGS = {
    # Further seconds for a peer to connect and answer: enough to resend a lost SYN, which takes a second.
    "GALERA_EXTRA_ANSWER_SECONDS": "2",
    # Further seconds until a writer that does not answer counts as gone.
    SILENCE_VARIABLE: "4",
    # Further samples of 0.6 s before the first step against a stall: all members stall until a dead member is
    # evicted.
    "GALERA_EXTRA_STALL_SAMPLES": "6",
}


def galera_environment(database: Database, *, wan: bool) -> dict[str, str]:
    """Return the members' Galera variables. wan: the cluster uses a segment for each datacenter.

    The user's provider options win.
    """
    is_tolerant = wan or database.failure_detection != "fast"
    options = (_TOLERANT if is_tolerant else {}) | (_WAN if wan else {})
    options |= provider_options.chosen(database.my_cnf)
    text = "".join(f"{key}={value};" for key, value in options.items())
    return ({"GALERA_PROVIDER_OPTIONS": text} if text else {}) | (_PATIENT_WATCHDOGS if is_tolerant else {})
