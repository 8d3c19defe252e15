# shellcheck shell=sh disable=SC2154 # machine.script sets the instance's variables
# records_sum prints a checksum that changes with the instance's record and with its trial.
records_sum() {
	cat "$settings_dir/setup.json" "$settings_dir/trial.json" 2>/dev/null | sha256sum | cut -d ' ' -f 1
}
