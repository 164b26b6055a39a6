# The images of restic and of its REST server for machines that reach no registry: Debian's packages under the upstream names.
# Debian 12's restic cannot see that the program whose output it stores has failed.
# The upstream images are Alpine's, so all other programs are BusyBox.
ARG BASE=debian:trixie-slim
FROM $BASE

ARG IMAGE
# hadolint ignore=DL3008
RUN case $IMAGE in *rest-server*) package=restic-rest-server ;; *) package=restic ;; esac \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends busybox ca-certificates "$package" \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* \
    && if [ "$package" = restic-rest-server ]; then mv /usr/bin/restic-rest-server /usr/bin/rest-server; fi \
    && cp /usr/bin/busybox /usr/local/bin/ \
    && sed -Ei '/^(root|nobody|nogroup):/!d' /etc/passwd /etc/group \
    && find /usr/bin /usr/sbin -mindepth 1 ! -name restic ! -name rest-server -delete \
    && /usr/local/bin/busybox --install -s /usr/bin

CMD ["restic"]
