# Not Aerospike: a fake for machines that reach no registry. See README.md beside this file.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Debian stable fixes the version.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends python3 tini \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* \
    && mkdir -p /opt/aerospike/data /opt/aerospike/smd

COPY standin /opt/aerospike-fake/standin
COPY entrypoint /entrypoint
COPY asd asinfo /usr/bin/

LABEL galera-swarm.fake="a cluster view and the info protocol of Aerospike; keeps no data"

# The image's name selects the edition that it imitates.
ARG IMAGE=aerospike/aerospike-server
ENV STANDIN_IMAGE=$IMAGE PYTHONUNBUFFERED=1

EXPOSE 3000 3001 3002
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/tini", "--", "/entrypoint"]
CMD ["asd"]
