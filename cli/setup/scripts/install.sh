# Installs the files of the archive on standard input for the bot $1, and starts the node anew. It needs owner.sh and
# records.sh. Each file is replaced at once. setup.json comes last, so a host that has it has had all the rest, and the
# restart. The last line of the output is the node's admin token.
#
# Only a bot in Go has $2, which is what records_sum has to print before the change. Its deploy sends trial.json in
# place of setup.json. That comes first, so a host that lacks it runs what setup.json says. crash.txt replaces the
# node's own output of a crash, which the node then lists as an error.
set -eu
trap "" HUP PIPE
export PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH"
cd /
install -d -m 755 "$settings_dir"
# A run that was killed may have left its files.
find "$settings_dir" -maxdepth 1 -name 'incoming.*' -mmin +60 -exec rm -rf {} +
work=$(mktemp -d "$settings_dir/incoming.XXXXXX")
trap 'rm -rf "$work"' EXIT
tar -xzf - -C "$work"
# From here on the script outlives a run that is killed.
claim "$1"
if [ $# -gt 1 ] && [ "$2" != "$(records_sum)" ]; then
	echo "another command has changed the bot meanwhile" >&2
	exit 1
fi
install -d -m 755 "${binary%/*}" "/etc/systemd/system/$service.service.d"

# put NAME MODE OWNER FOLDER [NEW_NAME]
put() {
	install -m "$2" -o "$3" "$work/$1" "$4/.$1.$$"
	sync "$4/.$1.$$"
	mv -f "$4/.$1.$$" "$4/${5:-$1}"
}

if [ -f "$work/botnode" ]; then
	if ! version=$("$work/botnode" version); then
		echo "this botnode doesn't run here; give that of a release with --binary" >&2
		exit 1
	fi
	# A build may have another stamp than the laptop's, and the next look would take that for an interrupted upgrade.
	version=$(printf %s "${version#* }" | tr -cd 'A-Za-z0-9.+-')
	sed -i 's/^\(.*"version":"\)[^"]*/\1'"$version/" "$work/setup.json"
	put botnode 755 root "${binary%/*}"
fi
if ! id "$service" >/dev/null 2>&1; then
	useradd --system --user-group --home-dir "$data_dir" --no-create-home --shell /usr/sbin/nologin "$service"
fi
install -d -m 700 -o "$service" -g "$service" "$bot_dir" "$backup_dir"
if [ $# -gt 1 ]; then
	install -d -m 750 -o root -g "$service" "$builds_dir" # a build has the author's code, and what it embeds
fi
if [ ! -s "$settings_dir/admin-token" ]; then
	put admin-token 400 "$service" "$settings_dir"
fi
if [ -f "$work/trial.json" ]; then
	put trial.json 600 root "$settings_dir"
fi
put botnode.env 600 root "$settings_dir"
put botnode.service 644 root /etc/systemd/system "$service.service"
put worker.conf 644 root "/etc/systemd/system/$service.service.d"
systemctl daemon-reload
systemctl enable "$service"
if [ -f "$work/crash.txt" ]; then
	systemctl stop "$service" 9<&-
	rm -f "$data_dir/crash-unreported.txt"
	install -T -m 600 -o "$service" "$work/crash.txt" "$data_dir/crash.txt" || true
fi
# A build that can't be executed fails here. The caller watches its process, and treats that as any crash at the start.
systemctl restart "$service" 9<&- || [ $# -gt 1 ]
if [ -f "$work/setup.json" ]; then
	put setup.json 600 root "$settings_dir"
	rm -f "$settings_dir/trial.json"
fi
echo "records $(records_sum)"
cat "$settings_dir/admin-token"
