# The stock Consul image for machines that reach no registry. The sandbox first builds the program from
# go.mod into the build context. Newer releases of Consul need modules that have no open-source licence.
ARG BASE=debian:bookworm-slim
FROM $BASE

# The upstream image's ids: volumes written under it stay readable.
RUN groupadd --gid 1000 consul \
    && useradd --uid 100 --gid consul --home-dir /consul/data --no-create-home --shell /usr/sbin/nologin consul

# The upstream image is Alpine's: BusyBox, and a few packages of which these programs are kept.
# Debian stable fixes the versions.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        busybox \
        ca-certificates \
        curl \
        gosu \
        jq \
        libcap2-bin \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* \
    && mv /usr/sbin/gosu /usr/local/bin/su-exec \
    && install -d -o consul -g consul /consul/data /consul/config \
    && cp /usr/bin/busybox /usr/local/bin/ \
    && sed -Ei '/^(root|nobody|nogroup|consul):/!d' /etc/passwd /etc/group \
    && find /usr/bin /usr/sbin -mindepth 1 ! -name curl ! -name jq ! -name setcap -delete \
    && /usr/local/bin/busybox --install -s /usr/bin

COPY consul /usr/local/lib/consul/consul
COPY with-older-names /usr/local/bin/consul
# The service's own setcap on `consul`, for the DNS port, would reach only the wrapper script here.
RUN setcap cap_net_bind_service=+ep /usr/local/lib/consul/consul

VOLUME /consul/data
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
CMD ["consul", "agent", "-dev", "-client", "0.0.0.0"]
