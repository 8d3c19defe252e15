# shellcheck shell=sh
# Enters the folder $1, and fails if a link among its paths $2... can't be followed. It leaves those as the arguments.
cd -- "$1" || exit 1
shift
# The folder's owner may have made a link, so root follows one out of the folder only to what that user can read.
owner=$(stat -c %u .)
if [ "$(id -u)" = 0 ] && [ "$owner" != 0 ]; then
	groups=$(id -G "$owner" 2>/dev/null || echo 65534)
	# shellcheck disable=SC2016 # the inner shell expands them
	for path; do
		find -L "./$path" -exec readlink -fz {} + 2>/dev/null
	done | owner=$owner groups=$groups xargs -0r sh -c 'for file; do
		case $file in "$0"/*) continue ;; esac
		setpriv --reuid="$owner" --regid="${groups%% *}" --groups="$(echo "$groups" | tr " " ,)" test -r "$file" && continue
		printf "a link leads to %s, which the owner of %s may not read; remove it, or copy the file there\n" "$file" "$0" >&2
		exit 1
	done' "$(pwd -P)" || exit 1
fi
# SQLite keeps the -wal beside the file that a link leads to.
for path; do
	if [ -L "$path" ] && [ ! -e "$path-wal" ] && [ -s "$(readlink -f -- "$path")-wal" ]; then
		echo "$path is a link, and its newest writes are in $(readlink -f -- "$path")-wal;" \
			"make $path-wal a link to that file" >&2
		exit 1
	fi
done
