"""A local imitation of SoftLayer's API, with containers as servers. It imports nothing of the program."""
