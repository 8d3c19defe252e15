# owner_of prints the id of the bot that has the instance with the settings folder $1, or nothing. The file "bot" is
# written first and removed last. Version 0.2 writes only setup.json, so that counts first.
owner_of() {
	sed -n 's/^{"bot":"\([^"]*\)".*/\1/p' "$1/setup.json" 2>/dev/null | grep . || cat "$1/bot" 2>/dev/null || true
}

# claim waits for any other script that changes the instance, and makes the instance that of the bot $1. It ends the
# script if another bot has the instance. The lock is on descriptor 9, and the next run's look waits for it.
claim() {
	exec 9<"$settings_dir"
	flock 9
	owner=$(owner_of "$settings_dir")
	if [ -n "$owner" ] && [ "$owner" != "$1" ]; then
		echo "another bot has taken $service meanwhile" >&2
		exit 1
	fi
	# `botnode logs` prints nothing older, which would be the output of a bot that had the instance before.
	[ -n "$owner" ] || date +%s.%6N >"$settings_dir/since"
	printf '%s\n' "$1" >"$settings_dir/.bot"
	sync "$settings_dir/.bot"
	mv -f "$settings_dir/.bot" "$settings_dir/bot"
}
