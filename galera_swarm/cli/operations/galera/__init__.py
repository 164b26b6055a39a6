"""The operator's recovery decisions for a Galera cluster: promoting, bootstrapping or discarding a member."""
