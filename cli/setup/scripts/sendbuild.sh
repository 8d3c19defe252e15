# shellcheck shell=sh disable=SC2154 # machine.script sets the instance's variables
# Stores the binary of the bot $1, which is in Go and has the SHA-256 sum $2, from the archive on standard input. It
# needs owner.sh.
set -eu
install -d -m 755 "$settings_dir" "${builds_dir%/*}"
claim "$1"
[ -d "$builds_dir" ] || install -d -m 700 "$builds_dir" # install.sh opens it to the node's user
work=$builds_dir/incoming
trap 'rm -rf "$work"' EXIT
install -d -m 700 "$work"
tar -xzf - -C "$work"
echo "$2  $work/botnode" | sha256sum -c >/dev/null
chmod 755 "$work/botnode"
sync "$work/botnode"
install -d -m 755 "$builds_dir/$2"
mv -f "$work/botnode" "$builds_dir/$2/botnode"
