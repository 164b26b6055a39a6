"""What differs between MariaDB and Percona XtraDB Cluster. `base.py` has what both must provide."""
