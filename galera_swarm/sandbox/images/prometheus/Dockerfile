# The images of Prometheus, Alertmanager and the exporters for machines that reach no registry: Debian's packages under the
# upstream names, started as the upstream images are. Like those, they have no other programs than BusyBox.
ARG BASE=debian:trixie-slim
FROM $BASE

ARG IMAGE
# hadolint ignore=DL3008
RUN case $IMAGE in \
        prom/prometheus:*) package=prometheus ;; \
        *) package=prometheus-${IMAGE#prom/} && package=${package%%:*} ;; \
    esac \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends busybox ca-certificates "$package" \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /etc/prometheus \
    && install -d -m 0755 /etc/prometheus /etc/alertmanager \
    && install -d -o nobody -g nogroup -m 0755 /prometheus /alertmanager \
    && ln -s "/usr/bin/$package" /usr/local/bin/program \
    && cp /usr/bin/busybox /usr/local/bin/ \
    && sed -Ei '/^(root|nobody|nogroup):/!d' /etc/passwd /etc/group \
    && find /usr/bin /usr/sbin -mindepth 1 ! -name "$package" ! -name promtool ! -name amtool -delete \
    && /usr/local/bin/busybox --install -s /usr/bin

USER 65534
WORKDIR /
ENTRYPOINT ["program"]
