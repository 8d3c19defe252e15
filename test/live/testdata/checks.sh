# What the scripts of the machines share. A check is a function: it ends at the first command that
# fails, and machine_test.go shows what it has printed by then.
set -o pipefail
export COMPOSE_PROGRESS=plain DEBIAN_FRONTEND=noninteractive

# checks runs some, and switches the machine off if one fails.
checks() {
	local name
	for name; do
		echo "live: check $name"
		(
			set -ex
			"$name"
		) </dev/null 2>&1 | cat # nobody sits at a terminal
		if [ $? -ne 0 ]; then
			printf '\nlive: failed\n'
			systemctl poweroff
			exit
		fi
		printf '\nlive: passed\n'
	done
}

# finish is for the end of the last check.
finish() {
	echo "live: done"
	systemctl poweroff
}

# has_a_server makes the machine a host for `botnode setup`, as owner@10.0.0.1, and starts a simulated Discord.
has_a_server() {
	dpkg-deb --extract /live/botnode_*_amd64.deb /root/package
	cp /root/package/usr/bin/discordsim /usr/local/bin/
	cp /live/discord.service /etc/systemd/system/
	mkdir /opt/node_modules
	mount --bind /live/bot/node_modules /opt/node_modules
	ip address add 10.0.0.1/32 dev lo
	useradd --create-home owner
	echo 'owner ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/owner
	mkdir -p /root/.ssh /home/owner/.ssh
	ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
	cp /root/.ssh/id_ed25519.pub /home/owner/.ssh/authorized_keys
	echo "10.0.0.1 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /root/.ssh/known_hosts
	echo 'KexAlgorithms curve25519-sha256' > /root/.ssh/config
	systemctl start discord ssh
}

# answered has a user write !ping. The bot may be on its way.
answered() {
	curl --no-progress-meter -d '{"content":"!ping","wait_ms":30000}' http://127.0.0.1:7400/_sim/say | grep '"content":"pong"'
}
