#!/bin/sh
# Doesn't start the node, which must be configured first. Doesn't restart it after
# an upgrade either: unattended upgrades on several machines at once would stop
# the bot.
set -e
if ! getent passwd botnode >/dev/null; then
	useradd --system --user-group --home-dir /var/lib/botnode --no-create-home --shell /usr/sbin/nologin botnode
fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if systemctl is-active --quiet botnode; then
		echo "botnode is still running the previous version. Restart it on one machine at a time: systemctl restart botnode && botnode wait --for ready"
	fi
fi
