# MediaWiki behind Caddy, on every server: docs/tutorial/mediawiki.md
version: "3.8"

services:
  caddy:
    image: caddy:2
    ports:
      - {target: 443, published: 443, mode: host}
    networks: [front]
    configs:
      - {source: caddyfile, target: /etc/caddy/Caddyfile}
    secrets: [site.pem]
    deploy:
      mode: global
      endpoint_mode: dnsrr

  mediawiki:
    image: mediawiki:1.43
    networks: [front, galera]
    configs:
      - {source: settings, target: /var/www/html/LocalSettings.php}
      - {source: install, target: /usr/local/bin/install-wiki, mode: 0555}
    secrets: [database-password, database-ca.pem, wiki-key]
    deploy:
      mode: global
      endpoint_mode: dnsrr
      resources:
        limits: {memory: 1G}  # a busy wiki must not take the database's memory

networks:
  front: {}
  galera: {external: true}

configs:
  caddyfile: {file: Caddyfile}
  settings: {file: LocalSettings.php}
  install: {file: install.sh}

secrets:
  site.pem: {file: .secrets/site.pem}
  wiki-key: {file: .secrets/wiki-key}
  # `galera-swarm docker stack deploy` creates these two secrets, and sets the variables to their names.
  database-password: {external: true, name: "${GALERA_PASSWORD_SECRET_wiki:?declare the user wiki}"}
  database-ca.pem: {external: true, name: "${GALERA_CA_SECRET:?the stack has no CA}"}
