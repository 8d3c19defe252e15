# shellcheck shell=bash disable=SC2164 # a check ends at the first command that fails
# An owner's bot under Docker Compose: with the manual's compose file, in a panel's container, and on its way out of Docker.
# shellcheck source=test/live/testdata/checks.sh
. /live/checks.sh
export HOME=/root PATH=/root/package/usr/bin:$PATH
# The machine has no buildx.
export DOCKER_BUILDKIT=0
token=M12345678901234567890123.Secret.123456789012345678901234567
api=http://127.0.0.1:7400/api/v10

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
	docker load --quiet --input /live/botnode.tar
	programs=(/bin/{node,sh,rm,ln,tr,cp,sleep,mkdir,dirname})
	mapfile -t libraries < <(ldd "${programs[@]}" | grep -o '/lib[^ ]*' | sort -u)
	tar -ch "${programs[@]}" "${libraries[@]}" /usr/share/nodejs -C /root/base bin/npm tmp |
		docker import --change 'ENV PATH=/usr/local/bin:/bin' - node:26-slim
}

runs_the_manuals_file() {
	mkdir -p /root/own/data
	cd /root/own
	cp /live/bot/counter.js bot.js
	echo '{}' | tee package.json > package-lock.json
	echo 41 > data/count.json
	printf '%s\n' DISCORD_TOKEN=$token GREETING=hello BOTNODE_DISCORD_API=$api > .env
	cp /live/deploy/docker/worker.Dockerfile* .
	cp /live/deploy/docker/worker.compose.yaml compose.yaml
	echo 'services: {bot: {network_mode: host, volumes: ["/live/bot/node_modules:/node_modules:ro"]}}' \
		> compose.override.yaml
	docker compose run --rm --volume ./data:/old:ro --entrypoint cp bot -rT /old /data/data
	docker compose up --detach --build
	logged_in own-bot-1
	counts 42
	docker compose exec bot botnode status
	docker compose exec bot botnode backup save /data/first.backup
	docker compose exec bot botnode files list | grep count.json
}

keeps_its_data_with_new_code() {
	cd /root/own
	docker compose down
	echo 'console.log("second version");' >> bot.js
	sed -i 's|&files data$|\&files data/,var/new|' compose.yaml
	docker compose up --detach --build
	logged_in own-bot-1
	docker logs own-bot-1 2>&1 | grep 'second version'
	counts 43
	docker compose exec bot cp /app/bot.js /app/var/new/
	docker compose down
	test -s /var/lib/docker/volumes/own_bot/_data/var/new/bot.js
}

# in_a_panel starts the bot as Pterodactyl does: as a user without a name, who can write only to his folder and /tmp.
in_a_panel() {
	docker run --detach --name panel --user 988:988 --read-only --tmpfs /tmp --cap-drop ALL --network host \
		--env HOME=/home/container --env GREETING=hello --env BOTNODE_DISCORD_API=$api --workdir /home/container \
		--volume /srv/panel:/home/container --volume /live/bot/node_modules:/node_modules:ro node:26-slim \
		./botnode start --bootstrap --log-format console --files data -- node bot.js
	logged_in panel
	counts "$1"
	docker kill --signal INT panel
	[ "$(docker wait panel)" = 0 ]
	docker rm panel
}

runs_in_a_panel() {
	mkdir -p /srv/panel/data
	cd /srv/panel
	cp /live/bot/counter.js bot.js
	cp /root/package/usr/bin/botnode .
	echo DISCORD_TOKEN=$token > .env
	echo 20 > data/count.json
	chown -R 988:988 .
	in_a_panel 21
	in_a_panel 22
}

has_an_old_bot() {
	cd /
	rm -r /root/own /srv/panel # they have the bot's token, so setup would take them for further copies of the bot
	mkdir -p /srv/old /root/mybot
	cp /live/bot/counter.js /root/mybot/bot.js
	cd /srv/old
	cp /live/bot/counter.js bot.js
	cat > compose.yaml <<-END
		services:
		  bot:
		    image: node:26-slim
		    working_dir: /app
		    command: [node, bot.js]
		    init: true
		    restart: always
		    network_mode: host
		    environment: {DISCORD_TOKEN: $token, GREETING: hello, COUNT_FILE: /state/count.json}
		    volumes:
		      - ./bot.js:/app/bot.js
		      - state:/state
		      - /live/bot/node_modules:/node_modules:ro
		      - /etc/hostname:/without-botnode:ro
		  db:
		    image: node:26-slim
		    command: [sleep, infinity]
		    network_mode: none
		    volumes: ["db:/var/lib/db"]
		volumes: {state: {}, db: {}}
	END
	docker compose up --detach
	echo 6 > /var/lib/docker/volumes/old_state/_data/count.json
	logged_in old-bot-1
	counts 7
}

advises_the_projects_folder() {
	cd /root/mybot
	DISCORD_TOKEN=$token botnode setup owner@10.0.0.1 --yes --node-env BOTNODE_DISCORD_API=$api -- node bot.js \
		> /root/said 2>&1 || true
	cat /root/said
	grep -F 'add --from owner@10.0.0.1:/srv/old,' /root/said
}

# move runs setup, which has to end with the code $1 and to print the other arguments.
move() {
	local code=0 want=$1
	shift
	cd /root/mybot
	botnode setup owner@10.0.0.1 --yes --from owner@10.0.0.1:/srv/old --node-env BOTNODE_DISCORD_API=$api \
		-- node bot.js > /root/said 2>&1 || code=$?
	cat /root/said
	[ $code = "$want" ]
	for text; do grep -F -- "$text" /root/said; done
	[ "$(grep -c $token /root/said)" = 0 ]
}

installs_beside_it() {
	move 1 'Now stop the old bot' 'volumes/state' 'old-db-1 stays behind, with old_db'
	counts 8
}

is_refused_while_docker_would_start_it() {
	docker stop old-bot-1
	move 1 'would start it again' 'docker update --restart=no old-bot-1 && docker stop old-bot-1'
}

moves_it_with_its_volume_and_variables() {
	docker update --restart=no old-bot-1 && docker stop old-bot-1
	move 0 'the bot runs on'
	counts 9
}

checks has_a_server has_images runs_the_manuals_file keeps_its_data_with_new_code runs_in_a_panel has_an_old_bot \
	advises_the_projects_folder installs_beside_it is_refused_while_docker_would_start_it \
	moves_it_with_its_volume_and_variables
finish
