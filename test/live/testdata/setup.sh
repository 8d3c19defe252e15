# `botnode setup` under the real systemd, whose sandbox the lab of test/project lacks. The machine is its own laptop.
. /live/checks.sh
export HOME=/root PATH=/root/package/usr/bin:$PATH
mkdir /root/mybot
cd /root/mybot

# A unit file has to pass this on unchanged.
word='a "b" \n 100%h $HOME ${HOME};'

bot() { pgrep --uid botnode --full '^node bot.js'; }

sets_up() {
	cp /live/bot/bot.js .
	mkdir data
	echo brought > data/note
	DISCORD_TOKEN=any.secret.token botnode setup owner@10.0.0.1 --yes --files data \
		--node-env BOTNODE_DISCORD_API=http://127.0.0.1:7400/api/v10 -- node bot.js "$word" ||
		{ journalctl --unit botnode --output cat; false; }
	answered
	systemctl is-enabled botnode
	grep 'Seccomp:.*2' "/proc/$(bot)/status"
	[ "$(tr '\0' '\n' < "/proc/$(bot)/cmdline" | tail -n 1)" = "$word" ]
}

takes_the_commands_of_every_day() {
	botnode status
	botnode exec -- sh -c 'echo written >> data/note; cat data/note' | tr '\n' ' ' | grep 'brought written'
	echo 'console.log("second release");' >> bot.js
	botnode deploy --now
	answered
	botnode logs | grep 'second release'
}

restarts_nothing_when_run_again() {
	before=$(systemctl show --property MainPID --value botnode)
	DISCORD_TOKEN=any.secret.token botnode setup --yes
	[ "$(systemctl show --property MainPID --value botnode)" = "$before" ]
}

checks has_a_server sets_up takes_the_commands_of_every_day restarts_nothing_when_run_again
finish
