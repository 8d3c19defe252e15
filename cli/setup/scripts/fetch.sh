# Writes an archive of those of the paths $2... that the folder $1 has. Links are followed, since their targets stay
# behind. tar fails if a file changes while it is read.
cd -- "$1" || exit 1
shift
for path; do
	if [ -e "$path" ]; then
		printf './%s\0' "$path"
	fi
done | tar -czhf - --hard-dereference --exclude='*-shm' --null -T -
