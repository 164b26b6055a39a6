"""The members' protocol on TCP port 4569. `protocol.py` describes it, `peers.py` asks, `listener.py` answers."""
