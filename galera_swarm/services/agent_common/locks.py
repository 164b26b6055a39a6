"""Recognises a member that is Synced in name only, because a client's table lock keeps it from applying."""

#: An SQL condition. Such a member raises its flow control limit to exactly this value
#: (services/supervisor/stalls/server.py), and may lag like a desynced member.
IS_LOCKED = "(INSTR(@@wsrep_provider_options, 'gcs.fc_limit = 2000001;') > 0)"
