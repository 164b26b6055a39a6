# The stock wordpress image (Apache variant) for machines that reach no registry: Debian's packages in the upstream
# image's layout, the program in /usr/src/wordpress and put into the web root at the first start.
ARG BASE=debian:bookworm-slim
FROM $BASE

# No stable Debian has a maintained series of WordPress. So WordPress 7 comes from Debian 14, whose packages
# hold only PHP and JavaScript; Apache and PHP come from the base.
ARG IMAGE
RUN case $IMAGE in wordpress:7.*) \
        sed -n '1s/ trixie / forky /p' /etc/apt/sources.list >/etc/apt/sources.list.d/forky.list \
        && printf '%s\n' 'Package: *' 'Pin: release n=forky' 'Pin-Priority: -1' '' \
            'Package: wordpress* libjs-* libphp-phpmailer php-getid3' 'Pin: release n=forky' 'Pin-Priority: 990' \
            >/etc/apt/preferences.d/forky ;; \
    esac

# Every server of the sandbox unpacks the image. Left out: the packages' own copy of the program, MariaDB's clients. The pattern
# stands for the version's default theme.
# Debian stable fixes the versions; the tag of the image names the series.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        apache2 \
        ca-certificates \
        libapache2-mod-php \
        php-curl \
        php-gd \
        php-mbstring \
        php-mysql \
        php-xml \
        php-zip \
        wordpress \
        '?and(?name(^wordpress-theme-),?reverse-recommends(?exact-name(wordpress)))' \
    && apt-get clean \
    && mkdir -p /usr/src/wordpress \
    && cp -aL /usr/share/wordpress/. /usr/src/wordpress/ \
    && rm -rf /usr/src/wordpress/wp-config.php /usr/share/wordpress /var/lib/apt/lists/* /var/www/html \
    && find /usr/bin -name 'mariadb*' -delete \
    && chown -R www-data:www-data /usr/src/wordpress \
    && install -d -o www-data -g www-data -m 1777 /var/www/html \
    && a2enmod -q rewrite expires \
    && a2dismod -q -f alias \
    && rm -f /etc/apache2/conf-enabled/javascript-common.conf \
    && ln -sfT /dev/stderr /var/log/apache2/error.log \
    && ln -sfT /dev/stdout /var/log/apache2/access.log \
    && ln -sfT /dev/stdout /var/log/apache2/other_vhosts_access.log

COPY apache2-foreground docker-entrypoint.sh /usr/local/bin/
COPY site.conf /etc/apache2/sites-available/000-default.conf

# On this signal, Apache answers the running requests before it exits.
STOPSIGNAL SIGWINCH
ENV APACHE_CONFDIR=/etc/apache2
WORKDIR /var/www/html
VOLUME /var/www/html
EXPOSE 80
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["apache2-foreground"]
