#!/bin/sh
# The fake Grafana's entrypoint, at the same path as in the upstream image.
exec grafana server
