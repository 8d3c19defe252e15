# shellcheck shell=bash
# What the scripts that write a further directory share: a simulated Discord, and a cluster of the one node joe.
# Their arguments are the folder with botnode and discordsim, and the folder to write.
set -euo pipefail
programs=$1
folder=$2
# shellcheck disable=SC2034 # those scripts use it
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
pids=()
finish() {
	for pid in "${pids[@]}"; do
		{ kill -9 "$pid" && wait "$pid"; } 2>/dev/null || true
	done
	rm -rf "$work"
}
trap finish EXIT

unset BOTNODE_ADMIN_TOKEN_FILE
export DISCORDSIM_TOKEN=simulated BOTNODE_TOKEN=simulated
"$programs/${simulator:-discordsim}" -guilds 8 -members 5 >"$work/url" &
pids+=($!)
until [ -s "$work/url" ]; do sleep 0.1; done
discord=$(cat "$work/url")

mkdir "$work/home" "$work/project" "$work/out"
cd "$work/home"

node() { "$programs/botnode" "$@" --http http://127.0.0.1:17202; }
deployer() { BOTNODE_ADMIN_TOKEN_FILE=$work/out/deploy-token node "$@"; }
# start starts joe with further arguments, and makes the two tokens.
start() {
	HANG=1 "$programs/botnode" start --id joe --data-dir "$work/joe" --bootstrap --discord-api "$discord" \
		--intents default,message_content --cluster-addr 127.0.0.1:17102 --http-addr 127.0.0.1:17202 \
		--accept-deploys "$@" >"$work/log" 2>&1 &
	pids+=($!)
	until node wait --for nodes=1 >/dev/null 2>&1; do sleep 0.1; done
	node admin-token create ops --right admin --out "$work/out/admin-token" >/dev/null
	export BOTNODE_ADMIN_TOKEN_FILE=$work/out/admin-token
	node admin-token create deployer --right deploy --out "$work/out/deploy-token" >/dev/null
}
# parts waits until a field has these values in the two parts.
parts() {
	local values='import json, sys; print(*(part[sys.argv[1]] for part in json.load(sys.stdin)["parts"]))'
	until [ "$(node worker status --json | python3 -c "$values" "$1" 2>/dev/null)" = "$2" ]; do sleep 0.1; done
}
# guild_of prints the id of a shard's first guild.
guild_of() {
	local first='import json, sys
print(next(g for g in json.load(sys.stdin)["guilds"] if (int(g) >> 22) % 4 == int(sys.argv[1])))'
	curl -sSf "${discord%/api/*}/_sim/info" | python3 -c "$first" "$1"
}
# say writes in a guild of a shard.
say() {
	curl -sSf -o /dev/null -d "{\"guild\": \"$(guild_of "$1")\", \"content\": \"$2\", \"wait_ms\": $3}" \
		"${discord%/api/*}/_sim/say"
}
# back_up saves the backup. In the directory, what came before is in a snapshot, and what follows is in the log.
back_up() {
	node backup save "$work/out/released.backup" >/dev/null
	node forget --yes --user 1 >/dev/null # nobody has this id: it only puts a snapshot into the directory
}
list_parts() {
	local list='import json, sys; print(json.dumps(json.load(sys.stdin)["parts"], indent=2))'
	node worker status --json | python3 -c "$list" >"$work/out/parts.json"
}
# keep kills joe, and writes the folder. The add-ons would be most of it, and write-data's directory has them already.
keep() {
	kill -9 "${pids[1]}"
	wait "${pids[1]}" 2>/dev/null || true
	mkdir -p "$folder"
	cp "$work"/out/* "$folder"
	tar -C "$work" --owner=0 --group=0 --exclude joe/addons -cf - joe | zstd -q -19 -f -o "$folder/released.tar.zst"
}
