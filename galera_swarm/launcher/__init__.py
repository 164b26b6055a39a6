"""The installed `galera-swarm`: creates and updates projects, and starts the version that a project has."""
