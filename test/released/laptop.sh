# shellcheck shell=bash
# What write-project and write-go-project share: a checkout's test/laptop with the one server a. It needs root and sshd.
# Their arguments are the checkout, and the folder to write.
set -euo pipefail
checkout=$1
folder=$2
work=$(mktemp -d)
lab=
finish() {
	if [ -n "$lab" ]; then { kill "$lab" && wait "$lab"; } || true; fi
	rm -rf "$work"
}
trap finish EXIT

unset BOTNODE_ADMIN_TOKEN_FILE BOTNODE_TOKEN XDG_CONFIG_HOME
cd "$checkout"
go mod download
go build -buildvcs=true -o "$work/" ./cmd/botnode ./test/laptop

# open_lab starts the lab with further flags. Afterwards, discord is the variable that names its simulated Discord.
open_lab() {
	"$work/laptop" -servers 1 "$@" >"$work/instructions" &
	lab=$!
	until grep -q 'Discord accepts' "$work/instructions"; do
		kill -0 "$lab"
		sleep 0.1
	done
	shell=$(grep -m1 -o '/[^ ]*/shell' "$work/instructions")
	# shellcheck disable=SC2034 # both scripts use it
	discord=$(grep -o 'BOTNODE_DISCORD_API=[^ ]*' "$work/instructions")
}
laptop() { "$shell" -ec "$1"; }
# botnode runs the program on the laptop, where it builds with this machine's caches, since the laptop has no network.
botnode() { laptop "GOCACHE='$(go env GOCACHE)' GOMODCACHE='$(go env GOMODCACHE)' GOPROXY=off '$work/botnode' $*"; }
# keep writes the folder: the project file, the private folder below config, and the host's files in host.
keep() {
	rm -rf "$folder"
	mkdir -p "$folder/host"
	cp botnode-project.yaml "$folder"
	laptop "mkdir '$folder/config'; cp -r ~/.config/botnode '$folder/config'"
	# The secrets name the bot's folder, whose path means nothing on another machine.
	sed -i "s|$work/|/home/user/|" "$folder"/config/botnode/*/secrets.json
	for file in /etc/botnode/{setup.json,botnode.env} /var/lib/botnode/node.json; do
		laptop "ssh root@a cat $file" >"$folder/host/${file##*/}"
	done
}
