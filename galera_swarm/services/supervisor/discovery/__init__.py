"""How members find each other: `by_name.py` in mode `ordered`, and `by_etcd.py` in mode `homogeneous`."""
