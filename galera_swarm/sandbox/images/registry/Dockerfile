# The sandbox's own image registry: the mirror that its servers' container engines are told of.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Debian stable fixes the version.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends docker-registry \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*

COPY config.yml /etc/docker/registry/config.yml

EXPOSE 5000
ENTRYPOINT ["docker-registry", "serve", "/etc/docker/registry/config.yml"]
