# The stock haproxy image for machines that reach no registry: Debian's package in the upstream image's layout.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Debian stable fixes the version; the tag of the image names the series. The ids are those of the upstream image.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates haproxy \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /etc/haproxy/haproxy.cfg \
    && groupmod --gid 99 haproxy \
    && usermod --uid 99 haproxy \
    && install -d -o haproxy -g haproxy -m 0755 /var/lib/haproxy \
    && install -d -m 0755 /usr/local/etc/haproxy

# USR1 stops HAProxy gracefully: it accepts no new connections, and lets the open ones finish.
STOPSIGNAL SIGUSR1
USER 99
WORKDIR /var/lib/haproxy
CMD ["haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]
