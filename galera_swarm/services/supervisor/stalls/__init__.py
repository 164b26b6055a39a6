"""Frees the cluster from a server that has stopped applying transactions.

Such a server stays Synced: Galera has no timeout for an applier. Its readers get old rows, and once its
receive queue is full, flow control pauses every write in the cluster. A full disk does that (the binary log
waits for space inside the commit order), and so do a disk that hangs and a client's lock.
"""
