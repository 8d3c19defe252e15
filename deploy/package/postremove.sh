#!/bin/sh
# Keeps the node's data in /var/lib/botnode, and the botnode user.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
