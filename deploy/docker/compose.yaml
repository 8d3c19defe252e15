# Three nodes of a real bot on one machine: its token is in the file `token` beside this one, which the containers' user
# has to read.
#
#     chown 65532 token
#     docker compose up --detach
#     docker compose exec joe /botnode status
#
# The nodes speak to each other in the clear, on a network of their own: that is what --insecure allows, and what has them
# make the cluster by themselves. On several machines they have TLS: docs/install.md.
name: botnode

x-node: &node
  build: {context: ../.., dockerfile: deploy/docker/Dockerfile}
  image: botnode
  # Not on-failure: a reboot stops a node with exit code 0.
  restart: unless-stopped
  stop_grace_period: 10s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [token]
  healthcheck: {test: [CMD, /botnode, wait, --for, ready, --timeout, 3s], interval: 30s, timeout: 5s, start_period: 30s}

x-environment: &environment
  BOTNODE_CLUSTER_ADDR: 0.0.0.0:7101
  BOTNODE_JOIN: joe:7101,mike:7101,robert:7101
  BOTNODE_BOOTSTRAP_EXPECT: "3"
  # The engine restarts a node after `botnode leave`, too. It then stays out of the cluster.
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
