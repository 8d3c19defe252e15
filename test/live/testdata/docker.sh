# The image and the compose files, on Docker's own engine: docs/install.md, "Containers".
. /live/checks.sh
cd /live
# One name for both clusters, so that the second one has the data of the first.
export COMPOSE_PROJECT_NAME=botnode

loads() {
	mkdir -p ~/.docker/cli-plugins
	cp docker-compose ~/.docker/cli-plugins/
	systemctl start docker
	docker load --quiet --input botnode.tar
	docker load --quiet --input botnode-discordsim.tar
}

answers_at_a_simulated_discord() {
	cd deploy/docker
	docker compose -f compose.yaml -f compose.sim.yaml up --detach
	docker compose -f compose.yaml -f compose.sim.yaml exec joe /botnode wait --for ready
	curl -d '{"content":"!ping","wait_ms":3000}' http://127.0.0.1:7400/_sim/say | grep '"content":"pong"'
}

is_healthy() {
	until [ "$(docker ps --quiet --filter health=healthy | wc --lines)" = 3 ]; do sleep 3; done
}

answers_after_the_leaders_death() {
	local leader
	docker exec botnode-joe-1 /botnode wait --for nodes=3
	docker exec botnode-joe-1 /botnode kv put notes/kept yes
	leader=$(docker exec botnode-joe-1 /botnode status | sed -n 's/.*leader \([a-z]*\), term.*/\1/p')
	docker kill "botnode-$leader-1"
	answered
	docker start "botnode-$leader-1"
}

# The engine stops its containers as it does for a reboot: with SIGTERM, and they exit with 0.
comes_back_with_the_engine() {
	systemctl restart docker
	until [ "$(docker ps --quiet --filter status=running | wc --lines)" = 4 ]; do sleep 1; done
	docker exec botnode-joe-1 /botnode wait --for ready --timeout 3m
	answered
}

stays_out_after_leaving() {
	docker exec botnode-joe-1 /botnode wait --for nodes=3
	docker exec botnode-robert-1 /botnode leave || true # the container may end before the command
	until docker logs botnode-robert-1 2>&1 | grep 'rejoin until'; do sleep 1; done
	docker exec botnode-robert-1 /botnode join joe:7101
	docker exec botnode-joe-1 /botnode wait --for nodes=3
}

# A file with Discord's address is beside the others: compose reads it by its name.
keeps_its_data_and_has_its_token_in_a_file() {
	cd deploy/docker
	docker compose -f compose.yaml -f compose.sim.yaml down
	cp /live/compose.override.yaml .
	(umask 077 && echo any.secret.token > token)
	chown 65532 token
	docker compose up --detach
	docker compose exec joe /botnode wait --for ready
	docker compose exec joe /botnode status
	[ "$(docker exec botnode-joe-1 /botnode kv get notes/kept)" = yes ]
	answered
	docker kill botnode-joe-1 botnode-mike-1 botnode-robert-1
}

runs_alone() {
	cd /root
	cp /live/deploy/systemd/botnode.env .
	printf 'BOTNODE_BUILTIN=ping\nBOTNODE_DISCORD_API=http://127.0.0.1:7400/api/v10\n' >> botnode.env
	echo any.secret.token > token
	docker run --detach --name botnode --restart unless-stopped --env BOTNODE_REJOIN=false --network host --read-only --volume botnode:/data --env-file botnode.env botnode
	docker exec botnode /botnode init
	docker exec -i botnode /botnode bot-token set < token
	docker exec botnode /botnode wait --for ready
	answered
	kill -9 "$(docker inspect --format '{{.State.Pid}}' botnode)"
	answered
	[ "$(docker inspect --format '{{.RestartCount}}' botnode)" = 1 ]
}

checks loads answers_at_a_simulated_discord is_healthy answers_after_the_leaders_death \
	comes_back_with_the_engine stays_out_after_leaving keeps_its_data_and_has_its_token_in_a_file runs_alone
finish
