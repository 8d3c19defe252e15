# shellcheck shell=bash disable=SC2164 # a check ends at the first command that fails
# An owner's bot under Docker Compose with the manual's compose file, and in a panel's container.
# shellcheck source=test/live/testdata/containers.sh
. /live/containers.sh

runs_the_manuals_file() {
	docker load --quiet --input /live/botnode.tar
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

checks has_a_server has_images runs_the_manuals_file keeps_its_data_with_new_code runs_in_a_panel
finish
