# A sandbox server as the cloud delivers it: minimal Debian with sshd, and without Docker.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Container images keep services from starting, throw package files away and compress the lists; servers do not.
RUN rm -f /usr/sbin/policy-rc.d /etc/apt/apt.conf.d/docker-clean /etc/apt/apt.conf.d/docker-gzip-indexes

# Debian stable fixes the versions.
# hadolint ignore=DL3008,DL3009
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates \
        curl \
        insserv \
        iproute2 \
        iputils-ping \
        kmod \
        openssh-server \
        procps \
        tini \
    && apt-get clean \
    && rm -f /etc/ssh/ssh_host_*

# Host preparation installs these packages; downloading them here lets it work without a network. From
# Debian 13 on, Docker's client is a separate package; the pattern matches nothing in older releases.
# hadolint ignore=DL3008,DL3009,DL3059
RUN DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends --download-only \
        btrfs-progs \
        chrony \
        docker.io \
        e2fsprogs \
        iptables \
        lvm2 \
        rsync \
        xfsprogs \
        '?exact-name(docker-cli)' \
    && apt-cache gencaches

COPY sshd.conf /etc/ssh/sshd_config.d/10-server.conf
COPY dpkg.conf /etc/dpkg/dpkg.cfg.d/disposable
COPY lsb-limits.sh /lib/lsb/init-functions.d/05-limits
COPY cgroups.sh /usr/local/lib/node/cgroups.sh
COPY node-check node-init node-reboot /usr/local/sbin/
RUN for name in reboot poweroff halt; do ln -s /usr/local/sbin/node-reboot "/usr/sbin/$name"; done

STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/tini", "--", "/usr/local/sbin/node-init"]
