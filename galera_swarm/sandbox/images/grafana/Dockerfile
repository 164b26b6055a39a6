# Not Grafana: a fake for machines that reach no registry. It reads Grafana's configuration and lists what it
# found.
ARG BASE=debian:trixie-slim
FROM $BASE

# Debian stable fixes the version.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends python3 \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --system --uid 472 --gid 0 --no-create-home grafana \
    && install -d -o 472 -g 0 -m 0777 /var/lib/grafana /etc/grafana/provisioning/datasources /etc/grafana/provisioning/dashboards \
    && touch /etc/grafana/grafana.ini

COPY standin.py /usr/share/grafana/bin/grafana
COPY run.sh /run.sh

LABEL galera-swarm.fake="reads Grafana's settings and provisioning; draws nothing"
ENV PATH=/usr/share/grafana/bin:$PATH \
    PYTHONUNBUFFERED=1 \
    GF_PATHS_CONFIG=/etc/grafana/grafana.ini \
    GF_PATHS_DATA=/var/lib/grafana \
    GF_PATHS_HOME=/usr/share/grafana \
    GF_PATHS_PROVISIONING=/etc/grafana/provisioning

WORKDIR /usr/share/grafana
EXPOSE 3000
USER 472
ENTRYPOINT ["/run.sh"]
