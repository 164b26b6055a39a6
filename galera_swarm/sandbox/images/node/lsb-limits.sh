# shellcheck shell=sh
# Sourced by every init script of a sandbox server. If the container may not raise a resource limit, the
# service starts with its current limits instead of failing.
ulimit() {
    command ulimit "$@" 2>/dev/null || true
}
