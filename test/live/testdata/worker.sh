# A bot in discord.js under the unit and its drop-in: docs/install.md, "Run your own bot under systemd".
. /live/checks.sh
cd /root

bot() { pgrep --uid botnode --full '^node bot.js'; }

installs() {
	apt install /live/botnode_*_amd64.deb
	cp /usr/bin/discordsim /usr/local/bin/
	cp /live/discord.service /etc/systemd/system/
	systemctl start discord
	printf 'BOTNODE_DISCORD_API=http://127.0.0.1:7400/api/v10\nBOTNODE_BOOTSTRAP=true\n' >> /etc/botnode/botnode.env
	echo DISCORD_TOKEN=any.secret.token >> /etc/botnode/botnode.env
	mkdir /opt/bot
	mount --bind /live/bot /opt/bot
	cd /live/deploy
	install -D -m 644 systemd/worker.conf -t /etc/systemd/system/botnode.service.d/
	systemctl daemon-reload && systemctl restart botnode
	botnode wait --for worker --timeout 2m || { journalctl --unit botnode --output cat; false; }
	answered
}

is_confined() {
	grep 'Seccomp:.*2' "/proc/$(bot)/status"
	[ "$(grep -c any.secret.token "/proc/$(bot)/environ")" = 0 ]
}

comes_back_after_kill_9() {
	kill -9 "$(bot)"
	answered
	[ "$(systemctl show --property NRestarts --value botnode)" = 0 ]
}

finishes_its_event_at_a_stop() {
	curl --no-progress-meter -d '{"content":"!slow","wait_ms":30000}' http://127.0.0.1:7400/_sim/say > answer &
	until journalctl --unit botnode --output cat | grep '"msg":"begun"'; do sleep 0.1; done
	systemctl stop botnode
	wait
	grep '"content":"finished"' answer
	[ "$(systemctl show --property Result --value botnode)" = success ]
	[ -z "$(bot)" ]
}

checks installs is_confined comes_back_after_kill_9 finishes_its_event_at_a_stop
finish
