# The base of the sandbox's images: minimal Debian with this machine's apt configuration, which
# sandbox/nodes/base_system.py writes into the build context as apt/.
ARG BASE=debian:bookworm-slim
FROM $BASE

RUN rm -f /etc/apt/sources.list.d/*
COPY apt/ /etc/apt/
