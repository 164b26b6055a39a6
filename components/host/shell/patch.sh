# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the names are assigned from the plan, in front of this part
# OS updates for `galera-swarm patch`. Neither family removes a package.

# apt-get succeeds with stale lists when a mirror is unreachable, unless it is told otherwise.
refresh_lists() {
  if [ "$(os_family)" = debian ]; then apt_patiently update -o APT::Update::Error-Mode=any; else dnf_patiently makecache --refresh; fi ||
    fail_with_log "cannot update the package lists; check the server's DNS and its package sources"
}

download_updates() {
  if [ "$(os_family)" = debian ]; then apt_patiently upgrade --with-new-pkgs --download-only; else dnf_patiently upgrade --downloadonly; fi ||
    fail_with_log "cannot download the updates; check the server's free space and its package sources"
}

# One attempt: the files are there, and a package that fails would fail again.
install_updates() {
  if [ "$(os_family)" = debian ]; then dpkg_repair && apt_get upgrade --with-new-pkgs; else detached dnf -y upgrade; fi ||
    fail_with_log "installing the updates failed; see $log_file"
}

pending_updates() {
  if [ "$(os_family)" = debian ]; then
    apt-get --simulate upgrade --with-new-pkgs | awk '$1 == "Inst" || $1 == "Conf" { print $2 }'
  else
    dnf -q repoquery --upgrades --queryformat '%{name}\n'
  fi | sort -u
}

# Processes outside containers that run a program or library which has been replaced since.
outdated_processes() {
  local maps
  { grep -lsE ' /(usr|lib|lib64|bin|sbin)/.* \(deleted\)$' /proc/[0-9]*/maps || true; } | while read -r maps; do
    if [ "${maps%maps}ns/pid" -ef /proc/self/ns/pid ]; then cat "${maps%maps}comm" 2>/dev/null || true; fi
  done | sort -u
}

reboot_reason() {
  local booted outdated
  booted="$(awk '$1 == "btime" { print $2 }' /proc/stat)"
  outdated="$(outdated_processes | sed -n 1,5p | paste -s -d ' ')"
  if [ -n "$(find "$boot_dir" -maxdepth 1 -name 'vmlinu*' -type f -newerct "@$booted" 2>/dev/null)" ]; then echo "a new kernel is installed"
  elif [ -e "$reboot_flag" ]; then echo "a package asks for it"
  elif [ -n "$outdated" ]; then echo "replaced files are in use by $outdated"; fi
}

tell_updates() {
  local pending
  pending="$(pending_updates 2>>"$log_file")" || fail_with_log "cannot list the updates; see $log_file"
  answer "packages ${pending//$'\n'/ }"
  answer "reboot $(reboot_reason)"
}
