# shellcheck shell=bash
# A bot in Go whose handler takes twice the machine's memory: docs/handler-errors.md.
# shellcheck source=test/live/testdata/checks.sh
. /live/checks.sh

restarts() { systemctl show --property NRestarts --value botnode; }

# use COMMAND MIB has a user run a slash command.
use() {
	curl --no-progress-meter http://127.0.0.1:7400/_sim/interact \
		-d '{"name":"'"$1"'","options":[{"name":"size","type":4,"value":'"$2"'}]}'
}

# told TEXT waits until a user has got a message that begins with the text.
told() {
	SECONDS=0
	until curl --no-progress-meter 'http://127.0.0.1:7400/_sim/ledger?full=1' | grep -o "\"content\":\"$1"; do
		[ $SECONDS -le 60 ]
		sleep 1
	done
}

runs_a_bot() {
	cp /live/hungry/hungry /usr/local/bin/botnode
	cp /live/hungry/discordsim /usr/local/bin/
	cp /live/discord.service /live/deploy/systemd/botnode.service /etc/systemd/system/
	useradd --system botnode
	mkdir /etc/botnode
	printf '%s\n' BOTNODE_DISCORD_API=http://127.0.0.1:7400/api/v10 DISCORD_TOKEN=any.secret.token \
		BOTNODE_BOOTSTRAP=true BOTNODE_CLUSTER_ADDR=127.0.0.1:7101 > /etc/botnode/botnode.env
	sync
	systemctl start discord botnode
	botnode wait --for ready
}

leaves_a_large_bot_running() {
	use take 750
	told 'took 750'
	[ "$(restarts)" = 0 ]
}

ends_within_seconds() {
	SECONDS=0
	use take 2048
	until [ "$(restarts)" != 0 ]; do
		[ $SECONDS -le 10 ]
		sleep 0.5
	done
	[ $SECONDS -le 10 ]
}

blames_the_command() {
	told 'Something went wrong'
	[ "$(restarts)" -le 5 ]
	SECONDS=0
	until botnode errors | grep 'take is given up'; do
		[ $SECONDS -le 20 ]
		sleep 1
	done
	use take 1
	told 'took 1"'
}

checks runs_a_bot leaves_a_large_bot_running ends_within_seconds blames_the_command
finish
