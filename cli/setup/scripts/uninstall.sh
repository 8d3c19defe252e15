# Removes the instance of the bot $1 from a host. It needs owner.sh. The settings go last, since a later run finds the
# instance by them.
set -eu
trap "" HUP PIPE
export PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH"
cd /
claim "$1"
unit=/etc/systemd/system/$service.service
if [ -f "$unit" ]; then
	systemctl disable --now "$service" 9<&-
fi
rm -rf "$unit" "$unit.d"
systemctl daemon-reload
systemctl reset-failed "$service" 2>/dev/null || true
for dir in "$data_dir" "$data_dir".removed-* "$bot_dir" "$backup_dir"; do
	# The owner may have mounted a disk at the folder itself. Another disk below it ends the script.
	if [ -d "$dir" ] && [ ! -L "$dir" ]; then
		find "$dir" -xdev -mindepth 1 -delete
		rmdir "$dir" 2>/dev/null || chown root:root "$dir"
	else
		rm -f "$dir"
	fi
done
# If the first instance's program still runs, the owner uses it as his own command on this host, as for this very run.
if [ "$service" != botnode ] || [ -d "$builds_dir" ]; then
	rm -rf "${builds_dir%/*}"
elif [ -z "$(find /proc/[0-9]*/exe -maxdepth 0 -lname "$binary" 2>/dev/null)" ]; then
	rm -f "$binary"
fi
if id "$service" >/dev/null 2>&1; then
	userdel "$service"
fi
find "$settings_dir" -mindepth 1 ! -name bot -delete
rm -rf "$settings_dir"
