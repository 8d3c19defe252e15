# Installs the files of the archive on standard input, and starts the node anew. Each file is replaced at once.
# setup.json comes last, so a host that has it has had all the rest, and the restart. The last line of the output is
# the node's admin token.
set -eu
trap "" HUP PIPE
export PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH"
cd /
install -d -m 755 /etc/botnode /usr/local/bin /etc/systemd/system/botnode.service.d
# A run that was killed may have left its files.
find /etc/botnode -maxdepth 1 -name 'incoming.*' -mmin +60 -exec rm -rf {} +
work=$(mktemp -d /etc/botnode/incoming.XXXXXX)
trap 'rm -rf "$work"' EXIT
tar -xzf - -C "$work"
# From here on the script outlives a run that is killed. The next run's look waits for this lock.
exec 9</etc/botnode
flock 9

# put NAME MODE OWNER FOLDER
put() {
	install -m "$2" -o "$3" "$work/$1" "$4/.$1.$$"
	sync "$4/.$1.$$"
	mv -f "$4/.$1.$$" "$4/$1"
}

if [ -f "$work/botnode" ]; then
	if ! "$work/botnode" version >/dev/null; then
		echo "this botnode doesn't run here; give that of a release with --binary" >&2
		exit 1
	fi
	put botnode 755 root /usr/local/bin
fi
if ! id botnode >/dev/null 2>&1; then
	useradd --system --user-group --home-dir /var/lib/botnode --no-create-home --shell /usr/sbin/nologin botnode
fi
install -d -m 700 -o botnode -g botnode /opt/bot /var/backups/botnode
if [ ! -s /etc/botnode/admin-token ]; then
	put admin-token 400 botnode /etc/botnode
fi
put botnode.env 600 root /etc/botnode
put botnode.service 644 root /etc/systemd/system
put worker.conf 644 root /etc/systemd/system/botnode.service.d
systemctl daemon-reload
systemctl enable botnode
systemctl restart botnode 9<&-
put setup.json 600 root /etc/botnode
cat /etc/botnode/admin-token
