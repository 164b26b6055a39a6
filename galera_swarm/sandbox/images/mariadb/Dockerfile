# The stock mariadb image for machines that reach no registry: Debian's packages in the upstream image's layout.
ARG BASE=debian:bookworm-slim
FROM $BASE

# Fixed ids, made before the packages make their own: volumes written under the upstream image stay readable.
RUN groupadd --system --gid 999 mysql \
    && useradd --system --uid 999 --gid mysql --home-dir /var/lib/mysql --no-create-home --shell /bin/false mysql

# Every server of the sandbox unpacks the image. Left out: tools for the files of stopped servers, clients nobody asks for.
# From MariaDB 11 on, the upstream image has no mysql* names.
# Debian stable fixes the versions; the tag of the image names the series.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates \
        galera-4 \
        gosu \
        libjemalloc2 \
        mariadb-backup \
        mariadb-server \
        pwgen \
        socat \
        tzdata \
        xz-utils \
        zstd \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* /var/lib/mysql /var/log/mysql /etc/mysql/debian.cnf /etc/mysql/debian-start \
    && rm -f /usr/bin/aria_* /usr/bin/myisam* /usr/bin/innochecksum /usr/bin/perror /usr/bin/replace \
        /usr/bin/resolve_stack_dump /usr/bin/mariadb-conv /usr/bin/mariadb-import /usr/bin/mariadb-plugin \
        /usr/bin/mariadb-show /usr/bin/mariadb-slap /usr/bin/mariadb-waitpid \
    && find /usr/bin -xtype l -delete \
    && case $(mariadbd --version) in *" Ver 10."*) ;; *) find /usr/bin /usr/sbin -name 'mysql*' -type l -delete ;; esac \
    && ln -s /usr/sbin/gosu /usr/local/bin/gosu \
    && install -d -o mysql -g mysql -m 0755 /var/lib/mysql \
    && install -d -o mysql -g mysql -m 1777 /run/mysqld \
    && install -d -m 0755 /docker-entrypoint-initdb.d \
    && find /etc/mysql -type f -name '*.cnf' -exec sed -Ei 's/^(bind-address|log|user|pid-file)\b/#&/' {} +

COPY 05-skipcache.cnf /etc/mysql/mariadb.conf.d/05-skipcache.cnf

ENV LANG=C.UTF-8
VOLUME /var/lib/mysql
EXPOSE 3306
CMD ["mariadbd"]
