# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # components/host/sshd.py prepends the variables
# The step of host preparation that configures sshd on an ordered server; the entry point is set_up_sshd.
# put_file (frame.sh) sets file_changed to yes or no.

# The Docker provider opens one connection for each parallel operation, and sshd drops some from the tenth on.
sshd_settings() {
  printf '%s\n' 'MaxStartups 100:30:200' 'PasswordAuthentication no' 'ChallengeResponseAuthentication no' 'KbdInteractiveAuthentication no'
}

reload_sshd() {
  if runs_systemd; then
    logged systemctl try-reload-or-restart sshd.service || logged systemctl try-reload-or-restart ssh.service
  else
    detached service ssh reload
  fi
}

set_up_sshd() {
  put_file "$sshd_drop_in" 0644 "$(sshd_settings)"
  [ "$file_changed" = yes ] || return 0
  if ! logged sshd -t; then
    rm -f "$sshd_drop_in"
    say "warning: sshd on $host_name rejects its configuration, so its limits and password login stay as they are"
  elif ! sshd -T 2>/dev/null | grep -ix 'maxstartups 100:30:200' >/dev/null; then
    say "warning: sshd on $host_name does not read $sshd_drop_in; include that file at the top of sshd_config"
  else
    reload_sshd || say "warning: sshd on $host_name applies its new settings at its next start"
  fi
}
