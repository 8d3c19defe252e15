# shellcheck shell=sh disable=SC2154 # machine.script sets the instance's variables
# Ends the trial of the bot $1, which is in Go: trial.json, which must have the SHA-256 sum $2, becomes setup.json. The
# binaries that it doesn't name are removed. It needs owner.sh.
set -eu
claim "$1"
if ! echo "$2  $settings_dir/trial.json" | sha256sum -c >/dev/null 2>&1; then
	echo "another command has changed the bot meanwhile" >&2
	exit 1
fi
mv -f "$settings_dir/trial.json" "$settings_dir/setup.json"
sync "$settings_dir"
for build in "$builds_dir"/*; do
	grep -qF "\"${build##*/}\"" "$settings_dir/setup.json" || rm -rf "$build"
done
