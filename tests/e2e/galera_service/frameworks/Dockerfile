# Active Record, PHP and Node from Debian's packages, and what pip needs to build mysqlclient.
ARG BASE=debian:trixie-slim
FROM $BASE

# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends gcc libc6-dev libmariadb-dev \
        nodejs php-cli php-mysql pkgconf python3-dev python3-pip python3-setuptools ruby-activerecord ruby-mysql2 \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
