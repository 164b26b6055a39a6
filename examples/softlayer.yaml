# A production stack on servers that it orders from SoftLayer (IBM Cloud Classic). Copy this file to Pulumi.prod.yaml.
#   galera-swarm check --stack prod      # validates the file
#   galera-swarm preview --stack prod    # what would be ordered, and its price
#   galera-swarm up --stack prod
config:
  # Export SL_USERNAME and SL_API_KEY, or store them in this file:
  #   galera-swarm config set cloud.username YOUR_API_USER --stack prod
  #   galera-swarm config set cloud.apiKey --secret --stack prod
  galera-swarm:cloud:
    endpoint: https://api.softlayer.com/xmlrpc/v3.1
    # A run that would exceed this monthly cost orders nothing.
    # maxMonthlyCost: 1000
  galera-swarm:servers:
    count: 3
    hostnamePrefix: db
    domain: db.example.com
    # One datacenter for all, or `datacenters: [tor01, tor04, tor05]` to spread them.
    datacenter: tor01
    flavor: B1_4X16X100
    os: DEBIAN_12_64
    # The first disk is the flavor's; the second holds Docker's data and the database.
    disks: [100, 100]
    billing: hourly
    protect: true
    tags: [database]
  galera-swarm:host:
    updatePackages: true

  # The database and its services.
  galera-swarm:database:
    image: mariadb:11.8
    # By default half of the smallest server's memory. Set it if the servers also run other programs.
    # bufferPoolMb: 4096
    slowLog: true
    databases:
      - name: shop
    users:
      # May log in from any address that the firewall admits: the private network. Its generated password:
      #   galera-swarm output databaseUserPasswords --show-secrets --stack prod
      - name: shop
        requireTls: true
        grants:
          - on: shop.*
  galera-swarm:backup:
    enabled: true
    # Without `to`, backups are on the system disks of db-1 and db-2. For backups that outlast all servers,
    # uncomment these lines, and give the bucket's keys:
    #   galera-swarm config set backup.to.accessKey --secret --stack prod
    #   galera-swarm config set backup.to.secretKey --secret --stack prod
    #to:
    #  kind: s3
    #  endpoint: https://s3.eu-de.cloud-object-storage.appdomain.cloud
    #  bucket: shop-backups
  # Alerts reach nobody until you add a receiver, such as:
  #   galera-swarm config set monitoring.alerts.slack --secret --stack prod
  galera-swarm:monitoring:
    enabled: true
