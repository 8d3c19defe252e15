# Prints "rival PID pm2|other FOLDER" for each process that seems to be the bot, outside of a cluster.
#
# A process counts if it runs in the folder $1, or if its environment or the settings in its folder have the text on
# standard input, which is the public beginning of the bot's token. If $2 isn't empty, the process's command line has to
# contain $2 too. Command lines aren't printed, because they may have secrets.
rivals() {
	read -r mark || true
	for exe in $(find /proc/[0-9]*/exe -maxdepth 0 \( -lname '*/node*' -o -lname '*/python*' -o -lname '*/bun*' \
		-o -lname '*/deno*' \) 2>/dev/null); do
		process=${exe%/exe}
		folder=$(readlink "$process/cwd") || continue
		line=$(tr '\0' ' ' <"$process/cmdline") || continue
		case $line in
		PM2* | *vscode-server* | *" setup "*) continue ;;
		*"$2"*) ;;
		*) continue ;;
		esac
		if is_within "$folder" "$1" || has_mark "$process" "$folder"; then
			manager=other
			if grep -qs pm_id= "$process/environ"; then
				manager=pm2
			fi
			printf 'rival %s %s %s\n' "${process#/proc/}" "$manager" "$(printf %s "$folder" | tr '\n' ' ')"
		fi
	done
}

is_within() {
	[ -n "$2" ] || return 1
	case $1/ in
	"$2"/*) return 0 ;;
	esac
	return 1
}

has_mark() {
	# A cluster's own worker runs in a release, and that of `botnode dev` doesn't talk to Discord.
	case $2 in
	*/botnode-releases/*) return 1 ;;
	esac
	if [ -z "$mark" ] || grep -qs BOTNODE_WORKER_SIMULATED= "$1/environ"; then
		return 1
	fi
	printf '%s\n' "$mark" |
		grep -qsF -D skip -f - "$1/environ" "$1/cwd/.env" "$1"/cwd/config.* "$1"/cwd/config/* "$1"/cwd/src/config.*
}
