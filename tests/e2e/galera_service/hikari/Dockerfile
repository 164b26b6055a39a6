# HikariCP and Connector/J from Debian's packages.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Java's packages link to manual pages, whose directory a slim image lacks.
# hadolint ignore=DL3008
RUN mkdir -p /usr/share/man/man1 \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        default-jdk-headless libhikaricp-java libmariadb-java \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
ENV CLASSPATH=/usr/share/java/HikariCP.jar:/usr/share/java/slf4j-api.jar:/usr/share/java/mariadb-java-client.jar
