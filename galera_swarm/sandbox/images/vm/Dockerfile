# The root disk, kernel and initrd of the virtual machine of `make test-vm`, built on the image of the servers.
# Like a cloud image it has AppArmor, systemd-timesyncd and systemd-resolved, and accepts SSH passwords.
ARG BASE=galera-swarm-node-trixie:latest
FROM $BASE

# Debian stable fixes the versions. The machine has no way out, so what host preparation installs lies in apt's cache.
# Emulation would spend minutes on new initrds and on the AppArmor profiles of desktop programs.
# hadolint ignore=DL3008,DL3009
RUN rm /usr/sbin/reboot /usr/sbin/poweroff /usr/sbin/halt /usr/local/sbin/node-* /etc/ssh/sshd_config.d/10-server.conf \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        apparmor dbus initramfs-tools linux-image-cloud-amd64 systemd systemd-resolved systemd-sysv systemd-timesyncd udev \
    && apt-get clean \
    && apt-get install -y --no-install-recommends --download-only btrfs-progs chrony cryptsetup-bin docker-cli docker.io e2fsprogs iptables \
    && apt-cache gencaches \
    && echo update_initramfs=no >/etc/initramfs-tools/update-initramfs.conf \
    && find /etc/apparmor.d -maxdepth 1 -type f -delete \
    && systemctl mask apt-daily.timer apt-daily-upgrade.timer \
    && systemctl enable systemd-networkd.service systemd-resolved.service systemd-timesyncd.service \
    && echo '/dev/vda / ext4 defaults 0 0' >/etc/fstab \
    && ssh-keygen -A
