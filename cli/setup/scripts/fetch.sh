# Writes an archive of those of the paths that the folder has. It needs links.sh. Links are followed, since their
# targets stay behind. tar fails if a file changes while it is read.
for path; do
	if [ "$path" = . ]; then
		printf '.\0'
	elif [ -e "$path" ]; then
		printf './%s\0' "$path"
	fi
done | tar -chf - --use-compress-program='gzip -1' --hard-dereference --exclude='*-shm' --null -T -
