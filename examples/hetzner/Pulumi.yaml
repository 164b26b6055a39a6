name: hetzner-galera
description: A MariaDB Galera cluster on three servers at Hetzner Cloud
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: .venv
