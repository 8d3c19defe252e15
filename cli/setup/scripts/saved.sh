# Reads pm2's saved lists. It needs rivals.sh and starters.sh. A list has the secrets of all its programs, so at most
# one entry is printed, and otherwise only names and folders. Nothing in a list is evaluated.
export LC_ALL=C
tab=$(printf '\t')
nl='
'

# saved_bot prints "app NAME" for each entry whose folder is in $1, and "entry JSON" if all have the same name. Only the
# name $2 counts, unless that is empty. The other arguments are FOLDER:NAME of programs that aren't the bot. An entry
# that was deleted with the last `pm2 save` is still in dump.pm2.bak.
saved_bot() {
	cd -- "$1" || return 1
	old_folder=$(pwd -P)
	wanted=$2
	shift 2
	others=$(printf '%s\n' "$@")
	printf '\nfolder %s\n' "$old_folder"
	host_zone
	cd /
	for list in dump.pm2 dump.pm2.bak; do
		found=$(pm2_homes | sort -u | while read -r home; do bot_entries "$home/$list"; done)
		[ -z "$found" ] || break
	done
	[ -n "$found" ] || return 0
	printf '%s\n' "$found" | cut -f 1 | sed 's/^/app /'
	if [ "$(printf '%s\n' "$found" | cut -f 1 | sort -u | wc -l)" = 1 ]; then
		printf '%s\n' "$found" | head -n 1 | cut -f 2- | sed 's/^/entry /'
	fi
}

# bot_entries prints "NAME JSON" for the bot's entries in the list $1. Any user may write a list that names the bot's
# folder, and its command would get the bot's secrets. So only those of root, the login and the folder's owner count.
bot_entries() {
	[ -f "$1" ] && [ ! -L "$1" ] || return 0
	case $(stat -c %u "$1") in
	0 | "${SUDO_UID:-$(id -u)}" | "$(stat -c %u "$old_folder")") ;;
	*) return 0 ;;
	esac
	each_entry "$1" | while IFS=$tab read -r name folder entry; do
		[ "$name" = "${wanted:-$name}" ] || continue
		case $nl$others$nl in
		*"$nl$folder:$name$nl"*) ;;
		*) printf '%s\t%s\n' "$name" "$entry" ;;
		esac
	done
}

# each_entry prints "NAME FOLDER JSON" for those entries of the list $1 that are the bot by the rule of rivals.sh.
each_entry() {
	split_list <"$1" | while read -r entry; do
		line=$(printf '[%s]\n' "$entry" | pm2_entries | pm2_starters saved | cut -f 6,7)
		[ "${line:-$tab}" = "$tab" ] || printf '%s\t%s\n' "$line" "$entry"
	done
}

# split_list prints each entry of a list in one line, or nothing if the list is cut short.
split_list() {
	grep -oaE '"(\\.|[^"\\])*"|[][{}:,]|[-+.0-9A-Za-z]+' | tr -d '\t' | awk '
		/^[{[]/ { depth++ }
		depth > 1 { entry = entry $0 }
		/^[]}]/ { if (--depth == 1) { entries = entries entry "\n"; entry = "" } }
		END { if (depth == 0) printf "%s", entries }'
}

# token_folders prints "token FOLDER" for each saved entry that has a Discord token, whichever bot's it is.
token_folders() {
	cd /
	echo
	pm2_homes | sort -u | while read -r home; do
		for file in "$home/dump.pm2" "$home/dump.pm2.bak"; do
			[ ! -f "$file" ] || split_list <"$file"
		done
	done | grep -aE "\"(Bot )?$token_pattern\"" |
		while read -r entry; do
			printf '[%s]\n' "$entry" | pm2_entries | cut -f 4 | sed 's/^/token /'
		done
}

# host_zone prints the time zone in which pm2 reads a schedule.
host_zone() {
	zone=$(readlink /etc/localtime || head -n 1 /etc/timezone 2>/dev/null)
	printf '\nzone %s\n' "${zone##*zoneinfo/}"
}
