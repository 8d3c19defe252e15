# shellcheck shell=bash
# What the machines with an owner's bot in a container share.
# shellcheck source=test/live/testdata/checks.sh
. /live/checks.sh
export HOME=/root PATH=/root/package/usr/bin:$PATH
# The machine has no buildx.
export DOCKER_BUILDKIT=0
export token=M12345678901234567890123.Secret.123456789012345678901234567
export api=http://127.0.0.1:7400/api/v10

counts() {
	curl --no-progress-meter -d '{"content":"!count","wait_ms":30000}' http://127.0.0.1:7400/_sim/say |
		grep "\"content\":\"hello $1\""
}

logged_in() {
	for _ in $(seq 60); do
		docker logs "$1" 2>&1 | grep 'logged in' && return
		sleep 2
	done
	docker logs "$1"
	false
}

# No image can be fetched, so the machine's own Node.js stands for node:26-slim. The packages are mounted, and so its
# npm has nothing to do.
has_images() {
	mkdir -p ~/.docker/cli-plugins /root/base/bin
	printf '#!/bin/sh\n' > /root/base/bin/npm
	chmod +x /root/base/bin/npm
	mkdir --mode 1777 /root/base/tmp
	cp /live/docker-compose ~/.docker/cli-plugins/
	systemctl start docker
	programs=(/bin/{node,sh,rm,ln,tr,cp,sleep,mkdir,dirname})
	mapfile -t libraries < <(ldd "${programs[@]}" | grep -o '/lib[^ ]*' | sort -u)
	tar -ch "${programs[@]}" "${libraries[@]}" /usr/share/nodejs -C /root/base bin/npm tmp |
		docker import --change 'ENV PATH=/usr/local/bin:/bin' - node:26-slim
}
