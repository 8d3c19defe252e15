# The package and its unit, from the first installation to the last trace: docs/install.md, "systemd".
. /live/checks.sh
cd /root

pid() { systemctl show --property MainPID --value botnode; }

installs() {
	cp /live/botnode_*_amd64.deb .
	apt install ./botnode_*_amd64.deb
	[ "$(systemctl is-enabled botnode)" = disabled ]
	# A service as well, since it has to be there after the reboot.
	cp /usr/bin/discordsim /usr/local/bin/
	cp /live/discord.service /etc/systemd/system/
	systemctl enable --now discord
	echo BOTNODE_DISCORD_API=http://127.0.0.1:7400/api/v10 >> /etc/botnode/botnode.env
	echo any.secret.token > token
}

starts() {
	echo BOTNODE_BUILTIN=ping >> /etc/botnode/botnode.env
	systemctl enable --now botnode
	botnode init
	botnode bot-token set --file token
	botnode wait --for ready
	answered
}

is_confined() {
	systemd-analyze security --no-pager --threshold=15 botnode
	[ "$(stat --format %U "/proc/$(pid)")" = botnode ]
	grep 'Seccomp:.*2' "/proc/$(pid)/status"
	[ "$(stat --format '%U %a' /var/lib/botnode)" = "botnode 700" ]
}

comes_back_after_kill_9() {
	kill -9 "$(pid)"
	answered
	[ "$(systemctl show --property NRestarts --value botnode)" = 1 ]
}

# Go's runtime takes SIGQUIT for a fatal error, and ends the process as it does after a panic.
comes_back_after_a_crash() {
	grep -E 'Max core file size +0 ' "/proc/$(pid)/limits"
	grep 00000000 "/proc/$(pid)/coredump_filter"
	kill -QUIT "$(pid)"
	until [ "$(systemctl show --property NRestarts --value botnode)" = 2 ]; do sleep 0.1; done
	answered
}

restarts_within_its_limit_of_memory() {
	systemctl set-property --runtime botnode MemoryMax=400M
	systemctl restart botnode
	botnode wait --for ready
	answered
	journalctl --unit botnode --output cat | tail -n 40 | grep '"heap_limit_mib":3[0-9][0-9]\b'
}

goes_on_while_it_is_upgraded() {
	local before
	before=$(pid)
	apt install --yes --reinstall ./botnode_*_amd64.deb | grep 'systemctl restart botnode'
	[ "$(pid)" = "$before" ]
	answered
}

comes_back_after_a_reboot() {
	botnode wait --for ready
	answered
}

stops_in_time() {
	SECONDS=0
	systemctl stop botnode
	[ $SECONDS -le 10 ]
	[ "$(systemctl show --property Result --value botnode)" = success ]
	journalctl --unit botnode --output cat | grep '"msg":"stopped"'
}

isnt_restarted_with_a_wrong_setting() {
	echo BOTNODE_CLUSTER_ADDR=nowhere >> /etc/botnode/botnode.env
	systemctl start botnode
	until systemctl is-failed botnode; do sleep 0.1; done
	journalctl --unit botnode --output cat | grep nowhere
	[ "$(systemctl show --property NRestarts --value botnode)" = 0 ]
	sed -i '$d' /etc/botnode/botnode.env
	systemctl start botnode
}

keeps_the_token_out_of_the_journal() {
	[ "$(journalctl --unit botnode | grep -c '"msg"')" -gt 20 ]
	[ "$(journalctl | grep -c any.secret.token)" = 0 ]
}

leaves_settings_and_data_when_removed() {
	apt remove --yes botnode
	[ "$(systemctl is-active botnode)" = inactive ]
	[ -z "$(pgrep --exact botnode)" ]
	[ -f /etc/botnode/botnode.env ]
	[ -f /var/lib/botnode/node.json ]
}

leaves_the_data_when_purged() {
	dpkg --purge botnode
	[ ! -e /etc/botnode ]
	[ "$(stat --format %U /var/lib/botnode/node.json)" = botnode ]
}

runs_a_program_of_ones_own_by_hand() {
	userdel botnode
	rm -r /var/lib/botnode
	tar --extract --strip-components 1 --file /live/botnode_*_linux_amd64.tar.gz
	install botnode /usr/local/bin/
	install -D -m 644 systemd/botnode.service -t /etc/systemd/system/
	install -D -m 600 systemd/botnode.env -t /etc/botnode/
	useradd --system --user-group --home-dir /var/lib/botnode --shell /usr/sbin/nologin botnode
	cp botnode /usr/local/bin/mybot
	mkdir /etc/systemd/system/botnode.service.d
	printf '[Service]\nExecStart=\nExecStart=/usr/local/bin/mybot start\n' > /etc/systemd/system/botnode.service.d/override.conf
	echo BOTNODE_DISCORD_API=http://127.0.0.1:7400/api/v10 >> /etc/botnode/botnode.env
	starts
	[ "$(readlink "/proc/$(pid)/exe")" = /usr/local/bin/mybot ]
}

if [ ! -e rebooted ]; then
	checks installs starts is_confined comes_back_after_kill_9 comes_back_after_a_crash \
		restarts_within_its_limit_of_memory goes_on_while_it_is_upgraded
	touch rebooted
	systemctl reboot
	exit
fi
checks comes_back_after_a_reboot stops_in_time isnt_restarted_with_a_wrong_setting keeps_the_token_out_of_the_journal \
	leaves_settings_and_data_when_removed leaves_the_data_when_purged runs_a_program_of_ones_own_by_hand
finish
