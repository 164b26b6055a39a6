"""The members' protocol on TCP port 4569. `peers.py` asks, and `listener.py` answers."""
