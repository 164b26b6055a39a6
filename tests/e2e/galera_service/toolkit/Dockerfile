# Percona Toolkit as the manual has it installed: from Debian's packages.
ARG BASE=debian:bookworm-slim
FROM $BASE

# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends mydumper percona-toolkit \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
