# Prints "settings FILE" for the files with the bot's mark in the usual places of a bot. It needs rivals.sh. So the
# bot's folder is found even when nothing runs it or lists it any more.
[ -n "$mark" ] || exit 0
timeout 30 find -H /root /home /opt /srv /var/www -maxdepth 5 \
	-type d \( -name '.*' -o -name node_modules -o -name venv -o -name botnode-releases \) -prune -o \
	-name '*[[:cntrl:]]*' -prune -o \
	-type f -size -1024 \( -name .env -o -name 'config.*' -o -regex '.*/config/[^/]*' \) -print 2>/dev/null |
	while read -r file; do
		if has_mark "$file"; then
			printf 'settings %s\n' "$file"
		fi
	done
