# shellcheck shell=sh disable=SC2154 # machine.script sets the instance's variables
# Describes the node that setup has installed, in lines of the form "key value". It first waits for a script that is
# changing the instance. It changes nothing. It needs records.sh.

# show prints a file as one line, if it exists.
show() {
	if [ -f "$2" ]; then
		printf '%s %s\n' "$1" "$(tr -d '\n' <"$2")"
	fi
}

if [ -d "$settings_dir" ]; then
	flock -w 150 "$settings_dir" true
fi
echo "processor $(uname -m)"
echo "records $(records_sum)"
show identity "$data_dir/node.json"
show record "$settings_dir/setup.json"
show trial "$settings_dir/trial.json"
show token "$settings_dir/admin-token"
for build in "$builds_dir"/*; do
	[ ! -x "$build/botnode" ] || echo "build ${build##*/}"
done
