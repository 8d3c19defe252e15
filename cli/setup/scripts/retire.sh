# Stops the node of a host that is no longer in the cluster, for good. A node that couldn't leave by itself still has
# its data, which is moved aside, so that the host can join again later.
set -eu
systemctl disable --now botnode
if [ -f /var/lib/botnode/node.json ]; then
	mv /var/lib/botnode "/var/lib/botnode.removed-$(date +%s)"
fi
rm -f /etc/botnode/botnode.env /etc/botnode/admin-token /etc/botnode/setup.json
