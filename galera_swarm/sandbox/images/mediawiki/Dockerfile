# The stock mediawiki image (Apache variant) for machines that reach no registry: Debian's packages in the
# upstream image's layout, with the program in the web root and no LocalSettings.php.
ARG BASE=debian:trixie-slim
FROM $BASE

# Every server of the sandbox unpacks the image, so the bundled extensions and the translations are left out.
# Debian stable fixes the versions; the tag of the image names the series.
# hadolint ignore=DL3008
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        apache2 ca-certificates curl libapache2-mod-php mediawiki php-apcu php-cli php-mysql \
    && apt-get clean \
    && a2disconf -q mediawiki \
    && rm -rf /var/lib/apt/lists/* /var/www/html /usr/share/mediawiki/extensions* \
    && find /usr/share/mediawiki -path '*/i18n/*' -name '*.json' ! -name en.json -delete \
    && find /usr/share/mediawiki -xtype l -delete \
    && cp -aL /usr/share/mediawiki /var/www/html \
    && rm -rf /usr/share/mediawiki /var/lib/mediawiki /etc/mediawiki \
    && install -d -o www-data -g www-data /var/www/html/extensions /var/www/html/cache /var/www/html/images \
    && ln -sfT /dev/stderr /var/log/apache2/error.log \
    && ln -sfT /dev/stdout /var/log/apache2/access.log

COPY apache2-foreground /usr/local/bin/

# On this signal, Apache answers the running requests before it exits.
STOPSIGNAL SIGWINCH
WORKDIR /var/www/html
EXPOSE 80
CMD ["apache2-foreground"]
