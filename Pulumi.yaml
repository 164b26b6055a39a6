name: galera-swarm
description: A verified MariaDB Galera cluster on Docker Swarm, from an empty SoftLayer account or an empty laptop
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: .venv
main: .
template:
  description: A verified MariaDB Galera cluster on Docker Swarm
  quickstart: |-
    Bring the database up, in a sandbox on this machine:  make up
