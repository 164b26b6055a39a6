# A sandbox server that boots systemd (`sandbox plain add --systemd`), built on the usual server image.
ARG BASE=galera-swarm-node:latest
FROM $BASE

# Debian stable fixes the versions. The package lists are updated, so download the cached packages again.
# hadolint ignore=DL3008,DL3009
RUN rm /usr/sbin/reboot /usr/sbin/poweroff /usr/sbin/halt /usr/local/sbin/node-reboot \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends dbus systemd systemd-sysv \
    && apt-get install -y --no-install-recommends --download-only docker.io e2fsprogs iptables sudo \
    && : >/etc/machine-id \
    && rm -f /var/lib/dbus/machine-id

COPY boot /usr/local/sbin/node-boot
COPY network.service /etc/systemd/system/sandbox-network.service

# The kernel, its devices and the clock are shared with the sandbox's host, so no unit may touch them.
# node-boot uses the functions of node-init, which end before its first trap.
RUN systemctl mask \
        apt-daily.timer apt-daily-upgrade.timer console-getty.service dev-hugepages.mount e2scrub_all.timer \
        e2scrub_reap.service fstrim.timer getty.target getty@.service kmod-static-nodes.service modprobe@.service \
        proc-sys-fs-binfmt_misc.automount proc-sys-fs-binfmt_misc.mount sys-fs-fuse-connections.mount \
        sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount systemd-binfmt.service \
        systemd-journald-audit.socket systemd-logind.service systemd-modules-load.service systemd-pstore.service \
        systemd-random-seed.service systemd-remount-fs.service systemd-sysctl.service systemd-timesyncd.service \
        systemd-udev-trigger.service systemd-udevd.service \
    && systemctl enable sandbox-network.service \
    && printf '[Journal]\nReadKMsg=no\nAudit=\n' >/etc/systemd/journald.conf \
    && sed '/^trap /,$d' /usr/local/sbin/node-init >/usr/local/lib/node/init.sh

ENV container=docker
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["/usr/local/sbin/node-boot"]
