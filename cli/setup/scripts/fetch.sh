# Writes an archive of those of the paths $2... that the folder $1 has. Links are followed, since their targets stay
# behind. tar fails if a file changes while it is read.
cd -- "$1" || exit 1
shift
# SQLite keeps the -wal beside the file that a link leads to.
for path; do
	if [ -L "$path" ] && [ ! -e "$path-wal" ] && [ -s "$(readlink -f -- "$path")-wal" ]; then
		echo "$path is a link, and its newest writes are in $(readlink -f -- "$path")-wal;" \
			"make $path-wal a link to that file" >&2
		exit 1
	fi
done
for path; do
	if [ -e "$path" ]; then
		printf './%s\0' "$path"
	fi
done | tar -czhf - --hard-dereference --exclude='*-shm' --null -T -
