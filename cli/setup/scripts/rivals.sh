# The rule for "this program is the bot", and the search for processes by it.
#
# A program is the bot if its environment or the settings in its folder have the mark, or if its folder is in
# $old_folder. The mark is the public beginning of the bot's token. Commands and environments are never printed, because
# they may have secrets.
read -r mark || true
old_folder=

# rivals prints "rival PID pm2|docker|other NAME FOLDER", with tabs between the words, for each process of the bot
# outside of a cluster. If $1 isn't empty, the process's command line has to contain it.
rivals() {
	for exe in $(find /proc/[0-9]*/exe -maxdepth 0 \( -lname '*/node*' -o -lname '*/python*' -o -lname '*/bun*' \
		-o -lname '*/deno*' \) 2>/dev/null); do
		process=${exe%/exe}
		folder=$(readlink "$process/cwd") || continue
		line=$(tr '\0' ' ' <"$process/cmdline") || continue
		case $line in
		PM2* | *vscode-server* | *" setup "*) continue ;;
		*"$1"*) ;;
		*) continue ;;
		esac
		folder=$(folder_of_process "$process" "$folder" "$line") || continue
		if container=$(container_of "$process"); then
			printf 'rival\t%s\tdocker\t%s\t%s\n' "${process#/proc/}" "${container%% *}" "${container#* }"
			continue
		fi
		manager=other
		if grep -qs pm_id= "$process/environ"; then
			manager=pm2
		fi
		printf 'rival\t%s\t%s\t%s\t%s\n' "${process#/proc/}" "$manager" "$(name_of_process "$process" $manager "$line")" \
			"$(printf %s "$folder" | tr '\n' ' ')"
	done
}

# container_of prints the name and the folder of a process's container. Its own folder means nothing on the host.
container_of() (
	id=$(grep -saoE 'docker[-/][0-9a-f]{64}' "$1/cgroup" | tail -n 1 | cut -c 8-)
	[ -n "$id" ] && name=$(ask_docker inspect --format '{{.Name}}' "$id") || return 1
	printf '%s %s\n' "${name#/}" "$(folder_of_container "$id")"
)

# folder_of_container prints the first that is the bot's among a container's project and the folders that it mounts.
# Otherwise it fails, after it has printed the project, or else a folder that it mounts, or else /.
folder_of_container() (
	folders=$(ask_docker inspect --format '{{or (index .Config.Labels "com.docker.compose.project.working_dir") "/"}}
		{{range .Mounts}}{{println .Source}}{{end}}' "$1")
	printf '%s\n' "$folders" | while read -r folder; do
		if [ -d "$folder" ] && is_bot_folder "$folder"; then
			printf '%s\n' "$folder"
		fi
	done | grep -a -m 1 . && return
	printf '%s\n' "$folders" | while read -r folder; do
		case $folder in
		/ | /dev | /dev/* | /proc | /proc/* | /sys | /sys/*) ;;
		*) [ ! -d "$folder" ] || printf '%s\n' "$folder" ;;
		esac
	done | grep -a -m 1 . || printf '%s\n' "$folders" | head -n 1
	return 1
)

# ask_docker asks only an engine that runs. The question would start it otherwise, and the old bot with it.
ask_docker() {
	docker_runs && timeout 60 docker "$@" 2>/dev/null </dev/null
}

docker_runs() {
	grep -qsx dockerd /proc/[0-9]*/comm
}

# name_of_process prints a name that outlasts a restart: that in pm2, or else the script's, or else the first argument
# that is no option. Like pm2_entries, it prints NAME for one that may have a secret.
name_of_process() (
	name=
	[ "$2" != pm2 ] || name=$(grep -az '^name=' "$1/environ" | tr -d '\0\t\n' | cut -c 6-)
	words=$(printf '%s\n' "$3" | tr -s ' \t' '\n' | sed '1d; /^-/d; s|.*/||')
	[ -n "$name" ] || name=$(printf '%s\n' "$words" | grep -aE -m 1 '\.([cm]?[jt]s|py)$')
	[ -n "$name" ] || name=$(printf '%s\n' "$words" | head -n 1 | grep -axE '[A-Za-z_.-]{1,20}')
	case $name in
	"" | *=* | *"${mark:-=}"*) name=NAME ;;
	esac
	printf '%s\n' "$name"
)

folder_of_process() (
	# A cluster's own worker runs in a release, and that of `botnode dev` doesn't talk to Discord.
	case $2 in
	*/botnode-releases/*) mark= ;;
	esac
	if grep -qs BOTNODE_WORKER_SIMULATED= "$1/environ"; then
		mark=
	fi
	# The folder of a process in a container can be read only through /proc.
	if has_mark "$1/environ" || has_settings "$1/cwd"; then
		bot_folder "$2" "$3" marked
	else
		bot_folder "$2" "$3" plain
	fi
)

# bot_folder prints a program's folder if the program is the bot, and fails otherwise. $1 is its working folder, $2 its
# command, and $3 is "marked" if its environment has the mark. The folder of a script in the command counts too, since a
# bot that is started from elsewhere may read the settings beside its code.
bot_folder() {
	if is_bot_folder "$1"; then
		printf '%s\n' "$1"
		return
	fi
	script=$(printf '%s\n' "$2" | tr -s " \"'" '\n' | grep -aE '^/.*\.([cm]?[jt]s|py|sh)$' | tail -n 1)
	beside=${script%/*}
	beside=${beside%/src}
	if [ -f "$script" ] && { is_bot_folder "$beside" || [ "$3 $1" = "marked /" ]; }; then
		printf '%s\n' "$beside"
		return
	fi
	[ "$3" = marked ] && printf '%s\n' "$1"
}

is_bot_folder() {
	if [ -n "$old_folder" ]; then
		case $(readlink -f -- "$1")/ in
		"$old_folder"/*) return 0 ;;
		esac
	fi
	has_settings "$1"
}

has_settings() {
	has_mark "$1/.env" "$1"/config.* "$1"/config/* "$1"/src/config.*
}

# has_mark ignores comments, in which a copy for tests often keeps the real token.
has_mark() {
	[ -n "$mark" ] && printf '%s\n' "$mark" | grep -ahsF -D skip -f - -- "$@" | grep -qavE '^[[:space:]]*([#;*]|/[/*])'
}

# machine_id tells this machine from all others. Clones share /etc/machine-id, and containers share the boot's id.
machine_id() {
	echo "machine $(uname -n) $(cat /proc/sys/kernel/random/boot_id 2>/dev/null)"
}
