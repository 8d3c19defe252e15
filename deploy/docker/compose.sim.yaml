# The same three nodes with a simulated Discord, without a token:
#
#     docker compose -f compose.yaml -f compose.sim.yaml up --detach
#     curl -d '{"content":"!ping","wait_ms":3000}' http://127.0.0.1:7400/_sim/say
name: botnode-sim

x-node: &node
  environment: {BOTNODE_DISCORD_API: "http://discord:7400/api/v10", BOTNODE_TOKEN: any, BOTNODE_TOKEN_FILE: ""}
  secrets: !reset []
  depends_on: [discord]

services:
  discord:
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile, args: {PROGRAM: ./cmd/discordsim}}
    image: botnode-discordsim
    command: [-addr, "0.0.0.0:7400"]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    ports: ["127.0.0.1:7400:7400"]
  joe: *node
  mike: *node
  robert: *node

secrets: !reset {}
