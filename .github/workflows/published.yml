# Runs the product on Pulumi's published binaries and the official container images.
name: Published tools

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    # The sandbox needs root. This PATH leaves out the runner's own Pulumi.
    shell: sudo -H env PATH=/usr/sbin:/usr/bin GALERA_SWARM_STOCK_IMAGES=1 bash -euo pipefail {0}

jobs:
  run:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [readme, production]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests read earlier releases
          persist-credentials: false

      - uses: actions/setup-python@v6
        id: python
        with:
          python-version: "3.15"

      - name: Put that Python on root's PATH
        run: ln -s '${{ steps.python.outputs.python-path }}' /usr/bin/python3.15

      - name: Set up, and require that nothing was built in place of a download
        run: |
          make setup
          test -x .tools/bin/pulumi-language-nodejs
          test ! -e .tools/plugins/command

      - name: The README's commands
        if: matrix.part == 'readme'
        run: |
          make up
          make test
          make test-scripts
          make test-story

      - name: The production example in the sandbox, sized for a runner, and its drill
        if: matrix.part == 'production'
        run: |
          export STACK=prod
          sed 's,https://api.softlayer.com,http://127.0.0.1:18080,' examples/softlayer.yaml >Pulumi.prod.yaml
          tools/cli config set cloud.username sandbox
          echo sandbox-key | tools/cli config set cloud.apiKey --secret
          tools/cli config set 'host.registryMirrors[0]' http://10.141.0.2:5000
          tools/cli config set 'servers.disks[1]' 10
          tools/cli config set database.bufferPoolMb 256
          tools/cli config set database.gcacheMb 128
          tools/cli up
          timeout 900 sh -c 'until tools/cli status --json | jq -e ".healthy and .backup.restoreTest.state == \"good\""; do sleep 10; done'
          tools/cli drill --yes
