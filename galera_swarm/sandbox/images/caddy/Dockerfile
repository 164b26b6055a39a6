# The stock caddy image for machines that reach no registry: Debian's package in the upstream image's layout.
ARG BASE=debian:forky-slim
FROM $BASE

# Debian fixes the version; the tag of the image names the series.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates caddy \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -m 1777 /config/caddy /data/caddy

ENV XDG_CONFIG_HOME=/config XDG_DATA_HOME=/data
WORKDIR /srv
EXPOSE 80 443 443/udp 2019
CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"]
