# The SQL with which real applications install themselves, from Debian's packages.
ARG BASE=debian:bookworm-slim
FROM $BASE

WORKDIR /packages
RUN apt-get update \
    && apt-get download bacula-director-mysql cacti freeradius-config icinga2-ido-mysql icingadb kea-admin \
        pdns-backend-mysql phpmyadmin request-tracker5 roundcube-core zabbix-server-mysql \
    && for package in *.deb; do dpkg -x "$package" all || exit; done \
    && mkdir /schemas \
    && cp all/usr/share/dbconfig-common/data/bacula-director-mysql/install/mysql /schemas/Bacula \
    && cp all/usr/share/cacti/conf_templates/cacti.sql /schemas/Cacti \
    && cp all/etc/freeradius/3.0/mods-config/sql/main/mysql/schema.sql /schemas/FreeRADIUS \
    && cp all/usr/share/icinga2-ido-mysql/schema/mysql.sql /schemas/Icinga2 \
    && cp all/usr/share/icingadb/schema/mysql/schema.sql /schemas/IcingaDB \
    && cp all/usr/share/kea/scripts/mysql/dhcpdb_create.mysql /schemas/Kea \
    && cp all/usr/share/pdns-backend-mysql/schema/schema.mysql.sql /schemas/PowerDNS \
    && cp all/usr/share/dbconfig-common/data/phpmyadmin/install/mysql /schemas/phpMyAdmin \
    && cp all/usr/share/request-tracker5/etc/schema.mysql /schemas/RequestTracker \
    && cp all/usr/share/roundcube/SQL/mysql.initial.sql /schemas/Roundcube \
    && zcat all/usr/share/zabbix-server-mysql/schema.sql.gz >/schemas/Zabbix \
    && rm -rf ./* /var/lib/apt/lists/*
