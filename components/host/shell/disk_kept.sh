# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the names are assigned from the plan, in front of this part
# The default filesystem applies only to new disks: a disk in use keeps what it has.

keep_filesystem() {
  case "$(cat "$data_root/$disk_mark" 2>/dev/null || true)" in
    btrfs) disk_plan=btrfs disk_type=btrfs wanted_driver=btrfs ;;
    ext4) disk_plan=ext4 disk_type=ext4 wanted_driver=overlay2 ;;
  esac
}

# The engine finds nothing that another storage driver has written.
keep_storage_driver() {
  local running
  running="$(sed -n 's/.*"storage-driver":"\([a-z0-9]*\)".*/\1/p' "$daemon_json" 2>/dev/null || true)"
  [ -z "$running" ] || settings="${settings/\"storage-driver\":\"overlay2\"/\"storage-driver\":\"$running\"}"
}
