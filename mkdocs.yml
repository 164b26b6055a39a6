site_name: galera-swarm
strict: true
theme:
  name: readthedocs
  highlightjs: false
  navigation_depth: 2
extra_css: [manual.css]
markdown_extensions:
  - toc: {permalink: true}
plugins:
  # Indexes short terms such as "CA" too.
  - search: {min_search_length: 2}
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn
# These are for contributors.
exclude_docs: |
  /adr/
  /internals/
nav:
  - Home: index.md
  - Tutorials:
      - tutorial/quickstart.md
      - tutorial/production.md
      - tutorial/mediawiki.md
  - How-to guides:
      - how-to/connect.md
      - how-to/virtual-ip.md
      - how-to/import-data.md
      - how-to/migrate.md
      - how-to/standby.md
      - how-to/change-settings.md
      - how-to/backup.md
      - how-to/restore.md
      - how-to/restore-table.md
      - how-to/schema-changes.md
      - how-to/consistency.md
      - how-to/monitoring.md
      - how-to/alerts.md
      - how-to/logs.md
      - how-to/tls.md
      - how-to/credentials.md
      - how-to/upgrade.md
      - how-to/existing-servers.md
      - how-to/encrypted-disks.md
      - how-to/servers.md
      - how-to/datacenters.md
      - how-to/patch.md
      - how-to/drill.md
      - how-to/upgrade-docker.md
      - how-to/softlayer.md
      - how-to/pulumi.md
      - how-to/update.md
      - how-to/upgrade-steps.md
      - how-to/team.md
      - how-to/homogeneous.md
      - how-to/percona.md
      - how-to/etcd.md
      - how-to/consul.md
      - how-to/wordpress.md
      - how-to/aerospike.md
      - how-to/compose.md
      - how-to/any-container.md
  - Runbooks:
      - By alert and error text: runbooks/index.md
      - Database cluster: runbooks/cluster.md
      - Servers and swarm: runbooks/servers.md
      - Backups: runbooks/backup.md
      - Replication: runbooks/replication.md
      - Certificates and services: runbooks/services.md
      - Failed commands: runbooks/deployment.md
  - Reference:
      - reference/commands.md
      - reference/json.md
      - reference/terminal.md
      - reference/configuration.md
      - reference/outputs.md
      - reference/environment.md
      - reference/ports.md
      - reference/alerts.md
      - reference/server-checks.md
      - reference/applications.md
      - reference/member.md
      - reference/sizing.md
      - reference/versions.md
      - reference/replication-sources.md
      - reference/untested.md
      - reference/benchmarks.md
      - reference/sandbox.md
      - reference/glossary.md
  - Explanation:
      - explanation/guarantees.md
      - explanation/failover.md
      - explanation/recovery.md
      - explanation/backups.md
      - explanation/security.md
      - explanation/architecture.md
      - explanation/scope.md
