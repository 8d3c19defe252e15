#!/bin/sh
# Package managers also call this during an upgrade (deb passes "upgrade", rpm
# passes 1). In that case the node keeps running.
set -e
case "$1" in
upgrade | failed-upgrade | 1) exit 0 ;;
esac
if [ -d /run/systemd/system ]; then
	systemctl disable --now botnode
fi
