# shellcheck shell=bash disable=SC2164 # a check ends at the first command that fails
# An owner's bot on its way out of Docker.
# shellcheck source=test/live/testdata/containers.sh
. /live/containers.sh

# plans shows the plan of a move from the folder $1, with the flags $2. It has to have $3 problems, and to print the
# other arguments.
plans() {
	cd /root/mybot
	# shellcheck disable=SC2086 # each flag is an argument
	botnode setup owner@10.0.0.1 --dry-run --from "owner@10.0.0.1:$1" $2 --node-env BOTNODE_DISCORD_API=$api \
		-- node bot.js > /root/said 2>&1 || true
	cat /root/said
	[ "$(grep -c ^problem: /root/said)" = "$3" ]
	shift 3
	for text; do grep -F -- "$text" /root/said; done
	[ "$(grep -c Secret /root/said)" = 0 ]
}

has_a_project_that_needs_docker() {
	mkdir -p /srv/needy/{config,pgdata} /mnt/appdata/bot /root/mybot
	cp /live/bot/counter.js /root/mybot/bot.js
	cd /srv/needy
	echo 1 | tee config/b.db pgdata/PG_VERSION /mnt/appdata/bot/xp.json
	cat > bot.js <<-END
		for (const port of [8080, 9090]) require('net').createServer().listen(port, '0.0.0.0');
		require('fs').writeFileSync('warns.json', '[]');
		console.log('logged in');
	END
	cat > compose.yaml <<-END
		services:
		  bot:
		    image: node:26-slim
		    working_dir: /app
		    command: [node, bot.js]
		    init: true
		    ports: ["127.0.0.1:8080:8080"]
		    environment: {DISCORD_TOKEN: $token, DATABASE_URL: "postgres://me:Secret@db/bot", UV_CACHE_DIR: /opt/uv}
		    volumes: ["./bot.js:/app/bot.js", "./config/b.db:/app/bot.db", "/mnt/appdata/bot:/data"]
		  db:
		    image: node:26-slim
		    command: [sleep, infinity]
		    init: true
		    volumes: ["./pgdata:/var/lib/db"]
	END
	docker compose up --detach
	logged_in needy-bot-1
}

refuses_what_it_can_not_carry_over() {
	plans /srv/needy '' 6 'only at 127.0.0.1:8080' "doesn't publish the port 9090" 'DATABASE_URL names the host db' \
		'--leave UV_CACHE_DIR' '--accept /data' 'docker cp needy-bot-1:/app/warns.json /srv/needy/'
}

goes_on_once_the_owner_has_decided() {
	plans /srv/needy '--accept 8080 --accept 9090 --accept DATABASE_URL --leave UV_CACHE_DIR --accept /data
		--leave warns.json --leave config' 0 'replicate bot.db, volumes after' 'the variables DATABASE_URL, TZ' TZ=UTC
	cd /srv/needy
	docker compose down
}

takes_a_volume_of_docker_run_and_sees_a_compiled_bot() {
	docker run --name alone --workdir /app --volume alone:/app/data --env DISCORD_TOKEN=$token --network none \
		node:26-slim sh -c 'echo 1 > data/count.json'
	docker run --detach --name compiled --init --env TOKEN=$token --network none node:26-slim sleep infinity
	plans /var/lib/docker/volumes/alone/_data '' 0 'replicate data after' 'docker stop compiled'
	docker rm --force alone compiled
}

has_an_old_bot() {
	mkdir -p /srv/old/config
	cd /srv/old
	echo live > config/b.db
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
		      - ./config/b.db:/app/bot.db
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
		--leave volumes/without-botnode -- node bot.js > /root/said 2>&1 || code=$?
	cat /root/said
	[ $code = "$want" ]
	for text; do grep -F -- "$text" /root/said; done
	[ "$(grep -c $token /root/said)" = 0 ]
}

installs_beside_it() {
	move 1 'Now stop the old bot' './volumes/state' 'old-db-1 stays behind, with old_db'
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
	[ "$(botnode files get bot.db --out -)" = live ]
	grep -az '^TZ=UTC$' "/proc/$(pgrep --newest --uid botnode --full bot.js)/environ"
}

checks has_a_server has_images has_a_project_that_needs_docker refuses_what_it_can_not_carry_over \
	goes_on_once_the_owner_has_decided takes_a_volume_of_docker_run_and_sees_a_compiled_bot has_an_old_bot \
	advises_the_projects_folder installs_beside_it is_refused_while_docker_would_start_it \
	moves_it_with_its_volume_and_variables
finish
