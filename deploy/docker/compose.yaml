# Three nodes of a real bot on one machine. Put the bot's token in a file named `token` in this directory, readable by
# the containers' user.
#
#     chown 65532 token
#     docker compose up --detach
#     docker compose exec joe /botnode status
#
# The nodes communicate without TLS (--insecure) on a private network, so they can form the cluster without a join
# token. Across several machines, use TLS: see docs/install.md.
name: botnode

x-node: &node
  build: {context: ../.., dockerfile: deploy/docker/Dockerfile}
  image: botnode
  # Not on-failure: a reboot stops a node with exit code 0.
  restart: unless-stopped
  stop_grace_period: 30s
  # A node keeps its own program in memory, so that it doesn't stall when memory runs out.
  ulimits: {memlock: 1073741824}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [token]
  healthcheck: {test: [CMD, /botnode, wait, --for, ready, --timeout, 3s], interval: 30s, timeout: 5s, start_period: 30s}

x-environment: &environment
  BOTNODE_CLUSTER_ADDR: 0.0.0.0:7101
  BOTNODE_JOIN: joe:7101,mike:7101,robert:7101
  BOTNODE_BOOTSTRAP_EXPECT: "3"
  # Docker restarts a node even after `botnode leave`. This setting keeps that node from rejoining.
  BOTNODE_REJOIN: "false"
  BOTNODE_INSECURE: "true"
  BOTNODE_METRICS_ADDR: 0.0.0.0:9101
  BOTNODE_TOKEN_FILE: /run/secrets/token
  BOTNODE_BUILTIN: ping

services:
  joe:
    <<: *node
    hostname: joe
    environment: {<<: *environment, BOTNODE_ID: joe, BOTNODE_ADVERTISE_ADDR: "joe:7101"}
    volumes: ["joe:/data"]
  mike:
    <<: *node
    hostname: mike
    environment: {<<: *environment, BOTNODE_ID: mike, BOTNODE_ADVERTISE_ADDR: "mike:7101"}
    volumes: ["mike:/data"]
  robert:
    <<: *node
    hostname: robert
    environment: {<<: *environment, BOTNODE_ID: robert, BOTNODE_ADVERTISE_ADDR: "robert:7101"}
    volumes: ["robert:/data"]

volumes: {joe: {}, mike: {}, robert: {}}

secrets:
  token: {file: ./token}
