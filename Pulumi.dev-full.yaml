# Everything at once, in the sandbox on this machine: `make up STACK=dev-full`.
config:
  galera-swarm:cloud:
    endpoint: http://127.0.0.1:18080/xmlrpc/v3.1
    username: sandbox
    apiKey: sandbox-key
  galera-swarm:servers:
    count: 3
    hostnamePrefix: full
    domain: sandbox.test
    datacenter: tor01
    os: DEBIAN_12_64
    cpus: 2
    memoryMb: 6144
    disks: [25, 10]
  galera-swarm:host:
    registryMirrors:
      - http://10.141.0.2:5000
  galera-swarm:network:
    subnet: 172.16.100.0/24
  galera-swarm:database:
    bufferPoolMb: 128
    databases:
      - name: demo
    users:
      - name: demo
        grants:
          - on: demo.*
  galera-swarm:etcd:
    enabled: true
  galera-swarm:consul:
    enabled: true
  galera-swarm:wordpress:
    enabled: true
    adminEmail: admin@sandbox.test
    reachesOut: false
    uploads:
      kind: volume
  galera-swarm:aerospike:
    enabled: true
    namespaces:
      - name: test
        sizeMb: 512
