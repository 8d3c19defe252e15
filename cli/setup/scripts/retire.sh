# Stops the node of a host that is no longer in the cluster, for good. A node that couldn't leave by itself still has
# its data, which is moved aside, so that the host can join again later. The instance stays that of the bot
# $1, whose files and backups are still there. It needs owner.sh.
set -eu
claim "$1"
systemctl disable --now "$service" 9<&-
if [ -f "$data_dir/node.json" ]; then
	mv "$data_dir" "$data_dir.removed-$(date +%s)"
fi
rm -f "$settings_dir/botnode.env" "$settings_dir/admin-token" "$settings_dir/setup.json" "$settings_dir/trial.json"
