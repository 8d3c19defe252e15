# Finds the bot in pm2, systemd and Docker, whether it runs or not. It needs rivals.sh.
#
# Each line is "starter LIST USER PM2_HOME STATE NAME FOLDER", with tabs between the words. starters.go explains them.
starters() (
	export LC_ALL=C
	cd /
	pm2_homes | sort -u | while read -r home; do
		pm2_lists "$home"
	done
	containers
	units system root /root /etc/systemd/system /usr/local/lib/systemd/system /usr/lib/systemd/system \
		/lib/systemd/system
	getent passwd | while IFS=: read -r user _ _ _ _ home _; do
		if [ -d "$home/.config/systemd/user" ]; then
			units user "$user" "$home" "$home/.config/systemd/user" /etc/systemd/user \
				"$home/.local/share/systemd/user" /usr/lib/systemd/user
		fi
	done
)

starter() {
	printf 'starter\t%s\t%s\t%s\t%s\t%s\t%s\n' "$@"
}

# may_be_bot reports whether a command may end in one of the programs that rivals looks for. So a database or a Lavalink
# that is started in the bot's folder doesn't count.
may_be_bot() {
	printf ' %s \n' "$1" |
		grep -qaE -e "[ /\"'](node(js|mon)?|python[0-9.]*|bun|deno|p?np[mx]|yarn|uv|poetry|pipenv|pdm)[ \"']" \
			-e "\.([cm]?[jt]s|py|sh)[ \"']" && return
	[ -f "${1%% *}" ] && [ "$(head -c 2 -- "${1%% *}" | tr -d '\0')" = '#!' ]
}

# containers prints the bot's containers, and those that run as rivals too: a bot that crashes may have no process just
# now. Any container with the token counts. So does one of the bot's folder that runs JavaScript or Python, whose image
# may have the token. The official images of the runtimes tell theirs by a variable, and most images have a script
# called entrypoint.sh.
containers() {
	for id in $(ask_docker ps --all --quiet); do
		ask_docker inspect --format '{{.Name}} {{.State.Status}} {{.State.Pid}} {{.HostConfig.RestartPolicy.Name}}
			{{json .Path}} {{json .Args}}
			{{json .Config.Env}}' "$id" | {
			read -r name status pid policy && read -r command && read -r variables || exit 0
			if folder=$(folder_of_container "$id"); then
				case $variables in
				*\"NODE_VERSION=* | *\"PYTHON_VERSION=* | *\"BUN_INSTALL* | *\"DENO_VERSION=*) ;;
				*) may_be_bot "$(printf %s "$command" | sed 's/entrypoint\.sh//')" || has_token || exit 0 ;;
				esac
			else
				[ -n "$mark" ] && has_token || exit 0
			fi
			state=stopped
			case $status:$policy in
			running:* | restarting:* | paused:*)
				state=starts
				printf 'rival\t%s\tdocker\t%s\t%s\n' "$pid" "${name#/}" "$folder"
				;;
			*:always | *:on-failure) state=starts ;;
			esac
			starter docker root "" $state "${name#/}" "$folder"
		}
	done
}

# token_pattern matches any bot's Discord token.
token_pattern='[MNO][A-Za-z0-9_-]{22,27}\.[A-Za-z0-9_-]{6,7}\.[A-Za-z0-9_-]{27,}'

# has_token reports whether the container $id has the bot's token in its $command, its $variables, or the settings that
# it mounts. Without a mark, any token counts.
has_token() {
	{
		printf '%s\n' "$command" "$variables"
		ask_docker inspect --format '{{range .Mounts}}{{println .Source}}{{end}}' "$id" | while read -r source; do
			[ -n "$source" ] || continue
			find -L "$source" "$source/.env" "$source"/config.* "$source"/config/* "$source"/src/config.* \
				-maxdepth 0 -type f -size -1024k -exec grep -ahvE '^[[:space:]]*([#;*]|/[/*])' {} + 2>/dev/null
		done
	} | if [ -n "$mark" ]; then grep -qaF -- "$mark"; else grep -qaE "$token_pattern"; fi
}

pm2_homes() {
	getent passwd | cut -d : -f 6 | sed 's|/*$|/.pm2|'
	grep -hos 'PM2_HOME=/[^" ]*' /etc/systemd/system/*.service /etc/systemd/system/*.service.d/*.conf |
		sed 's|^PM2_HOME=||; s|/*$||'
}

# pm2_lists prints what the pm2 of the folder $1 knows.
pm2_lists() {
	user=
	for file in "$1/dump.pm2.bak" "$1/dump.pm2" "$1/pm2.pid"; do
		if [ -f "$file" ]; then
			user=$(stat -c %U "$file")
		fi
	done
	[ -n "$user" ] || return 0
	own_home=$1
	if [ "$1" = "$(getent passwd "$user" | cut -d : -f 6)/.pm2" ]; then
		own_home=
	fi
	ask_pm2 "$1" 2>/dev/null | pm2_entries | pm2_starters daemon
	# `pm2 resurrect` reads dump.pm2.bak only if dump.pm2 is missing or damaged.
	list=saved
	for file in "$1/dump.pm2" "$1/dump.pm2.bak"; do
		if [ -f "$file" ] && entries=$(pm2_entries <"$file"); then
			printf '%s\n' "$entries" | pm2_starters $list
			list=former
		fi
	done
}

# ask_pm2 prints the list of a running daemon in the form of dump.pm2. The command `pm2` would start a daemon if there
# were none, and is often not in root's PATH. So the daemon's own Node.js asks it, and never with more rights than the
# daemon has.
ask_pm2() {
	[ -f "$1/pm2.pid" ] && [ -S "$1/rpc.sock" ] || return 0
	daemon=/proc/$(head -c 20 "$1/pm2.pid" | tr -cd 0-9)
	[ "$(head -c 3 "$daemon/cmdline")" = PM2 ] || return 0
	uid=$(awk '/^Uid:/ { print $2 }' "$daemon/status")
	gid=$(awk '/^Gid:/ { print $2 }' "$daemon/status")
	# Any user may name another's process in pm2.pid, and even root's process may have a title that a user has chosen.
	[ "$uid" = "$(stat -c %u "$1/pm2.pid")" ] || return 0
	become=
	if [ "$uid" != "$(id -u)" ]; then
		become="setpriv --reuid=$uid --regid=$gid --clear-groups --no-new-privs"
	fi
	# The path of a program that was deleted, or is in a container, may lead to a user's file.
	program=$daemon/exe
	[ "$uid" = 0 ] || program=$(readlink "$program" | sed 's/ (deleted)$//')
	# A message is one byte that counts its parts, and each part after its length.
	timeout -s KILL 20 $become env -i "$program" -e '
		const parts = [`j:{"type":"call","method":"getMonitorData","args":[{}]}`, "s:1"];
		const socket = require("net").connect(process.argv[1]);
		socket.write("\x12" + parts.map((part) => "\0\0\0" + String.fromCharCode(part.length) + part).join(""));
		let answer = Buffer.alloc(0);
		socket.on("data", (more) => {
			answer = Buffer.concat([answer, more]);
			const end = answer.length < 5 ? Infinity : 5 + answer.readUInt32BE(1);
			if (answer.length >= end) {
				const [list] = JSON.parse(answer.toString("utf8", 7, end)).args;
				console.log(JSON.stringify(list.map((each) => each.pm2_env).filter((each) => !each.pmx_module)));
				socket.destroy();
			}
		});' "$1/rpc.sock" </dev/null
}

# pm2_entries turns a list of pm2, which is JSON, into lines of "STATE marked|plain NAME FOLDER COMMAND". It fails if
# the list is cut short. A host needn't have a program that reads JSON, and the list's secrets are to stay on the host.
pm2_entries() {
	{
		printf '%s\n' "$mark"
		grep -oaE '"(\\.|[^"\\])*"|[][{}:,]'
	} | awk -v OFS='\t' '
		function value(key) { return substr(entry[key], 2) }
		function has_mark(text) { return mark != "" && index(text, mark) }
		function print_entry() {
			state = value("status") == "stopped" ? "stopped" : "starts"
			if (value("cron_restart") !~ /^0?$/) state = "scheduled"
			# pm2 names an entry after its command if it is given no name.
			name = value("name") ~ /^$|=/ || has_mark(value("name")) ? "NAME" : value("name")
			folder = value("pm_cwd") == "" ? "/" : value("pm_cwd")
			print state, marked, name, folder, value("pm_exec_path") entry["args"] entry["exec_interpreter"]
		}
		NR == 1 { mark = $0; next }
		/^[{[]/ { if (++depth == 2) { split("", entry); key = ""; marked = "plain" }; next }
		/^[]}]/ { if (--depth == 1) print_entry(); is_whole = depth == 0; next }
		/^[:,]/ { if (depth == 2) key = $0 == ":" ? text : ""; next }
		{
			text = substr($0, 2, length($0) - 2)
			gsub(/\\"/, "\"", text)
			if (has_mark(text)) marked = "marked"
			entry[key] = entry[key] " " text
		}
		END { exit !is_whole }'
}

# pm2_starters prints the entries of the list $1. Those of other programs have neither a name nor a folder.
pm2_starters() {
	while IFS=$(printf '\t') read -r state marked name folder command; do
		if [ -d "$folder" ] && may_be_bot "$command" && folder=$(bot_folder "$folder" "$command" "$marked"); then
			starter "$1" "$user" "$own_home" "$state" "$name" "$folder"
		elif [ -n "$state" ]; then
			starter "$1" "$user" "$own_home" "$state" "" ""
		fi
	done
}

# units prints the bot's services in the list $1, of the user $2 with the home $3. The other arguments are the folders
# in which systemd looks for a unit, and the first of them has the links that enable one. It reads the files, since a
# user's systemd runs only while that user is logged in. Like systemd, it ignores a name with other characters.
units() {
	list=$1
	user=$2
	home=$3
	shift 3
	{
		printf '%s\n' "$1"/*.service "$1"/*.wants/*.service "$1"/*.requires/*.service
		for dir; do
			grep -ls -D skip '^WorkingDirectory=' "$dir"/*.service
		done
	} | sed 's|.*/||' | sort -u | grep -axE '[A-Za-z0-9:_.@\-]+\.service' | while read -r name; do
		case $name in
		botnode.service | botnode-[0-9].service | botnode-[0-9][0-9].service) continue ;;
		esac
		folder=$(unit_text "$@" | folder_of_unit) || continue
		state=stopped
		for link in "$1"/*.wants/"$name" "$1"/*.requires/"$name"; do
			if [ -L "$link" ]; then
				state=starts
			fi
		done
		starter "$list" "$user" "" "$state" "$name" "$folder"
	done
}

# unit_text prints the unit $name, or its template, with the drop-ins.
unit_text() {
	template=$name
	instance=
	case $name in
	*@*)
		template=${name%%@*}@.service
		instance=${name#*@}
		;;
	esac
	for dir; do
		for file in "$dir/$name" "$dir/$template"; do
			[ -e "$file" ] || continue
			# A masked unit is a link to /dev/null, and so has no command.
			grep -hsv -D skip '^[[:space:]]*[#;]' "$file" "$1/$name.d"/*.conf |
				fill_in "$home" "${instance%.service}"
			return
		done
	done
}

# fill_in puts $1 in the place of %h, and $2 in that of %i and %I. A user has chosen both, so they stay plain text.
fill_in() {
	h=$1 i=$2 awk '{
		for (rest = $0; match(rest, /%[hiI]/); rest = substr(rest, RSTART + 2))
			printf "%s%s", substr(rest, 1, RSTART - 1), ENVIRON[tolower(substr(rest, RSTART + 1, 1))]
		print rest
	}'
}

# folder_of_unit is bot_folder for the text of a unit.
folder_of_unit() {
	folder=/
	[ "$list" = system ] || folder=$home
	command=
	marked=plain
	# Without -r, read joins a line that ends in a backslash with the next.
	while IFS='= ' read key value; do
		case $key in
		User) user=$value ;;
		WorkingDirectory) folder=${value#-} ;;
		ExecStart) command=${value#[-+!]} ;;
		EnvironmentFile) has_mark "${value#-}" && marked=marked ;;
		esac
		case $value in
		*"$mark"*) [ -z "$mark" ] || marked=marked ;;
		esac
	done
	if [ "$folder" = '~' ]; then
		folder=$(getent passwd -- "$user" | cut -d : -f 6)
	fi
	[ -d "$folder" ] && may_be_bot "$command" && bot_folder "$folder" "$command" "$marked"
}
