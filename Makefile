# The repository's chores. Each is one command that can be typed as well.
.PHONY: release release-check image test-deploy test-kubernetes test-install test-live build demo quick test test-processes test-packages test-timing test-race lint bench test-clients test-workers workers test-browser guards chaos load soak tickets refusals fuzz layout clean

# The packages whose concurrency matters most; .ci/run races them too.
CORE = ./internal/... ./discord/... ./cache/... ./fsm/... ./transport/... ./membership/... ./consensus/... ./shard/... ./proxy/...

build:
	go build -o bin/ ./cmd/...

demo: build
	bin/botnode demo

# What is pure, and what holds the repository's shape: a run of a minute while one works.
quick:
	go test -short ./internal/... ./cache/... ./fsm/... ./shard/protocol/... ./shard/succession/... ./test/released

# Compilers and tests that collect garbage less often take a tenth less of the processors'
# time. The nodes that are run as processes collect theirs as they do in production.
test quick: export GOGC ?= 400

# Most tests wait, and waking up is most of their cost. On Linux this lets the kernel merge
# wake-ups that are within a millisecond.
SLACK = { echo 1000000 >/proc/self/timerslack_ns; } 2>/dev/null;

# The tests whose assertions depend on the cluster's speed. They need a quiet machine.
TIMING := TestBusyGuild|TestBurstInAChannel|TestGuildsAreServedWhileABotGrows|TestBotGoesOn|TestSilencesAreWhatUsersHad
TIMING := $(TIMING)|ThatOwnsAShardIsKilled|TestLeaderIsKilledFarFromDiscord|TestOwnerIsKilledWhileItsShardResumes
TIMING := $(TIMING)|TestLeaderIsTerminatedAndComesBack|TestLeaderIsStoppedAndGoesOn|TestShardIsMoved|TestTakeoverStays
TIMING := $(TIMING)|TestPreferredNodeDiesAndGetsTheBotBack|TestRollingRestart|TestNewVersionIsRolledOut
TIMING := $(TIMING)|TestClusterKeepsDiscordsLimits|TestPeopleGoBeforeACrowd
TIMING := $(TIMING)|TestCountersAreExactUnderKills|TestWalkOfTheDocs|TestBotGetsMoreShards

# The slowest packages start first, so that none of them runs alone at the end.
SLOW = ./test/chaos ./test/manual ./node ./test/cluster ./shard ./test/model

# The two halves take turns: beside compilers, nodes get so little CPU that they lose their leader.
# Compilers yield to the packages' tests, which have timeouts. `make lint` vets.
test:
	@$(MAKE) --no-print-directory -k -j1 test-packages test-processes

test-processes:
	$(SLACK) go test -vet=off -timeout 24m -parallel 100 -skip '$(TIMING)' ./test/integration

# The tests of botnodesql use the system's SQLite where it is: the driver's own copy takes
# minutes to compile.
SQLITE = $(if $(wildcard /usr/include/sqlite3.h),-tags libsqlite3)

test-packages:
	$(SLACK) go test $(SQLITE) -vet=off -timeout 24m -p 3 -parallel 4 -toolexec nice -skip '$(TIMING)' \
		$(SLOW) $$(go list ./... | grep -v '/test/integration$$')

test-timing:
	go test -vet=off -count=1 -timeout 19m -p 1 -run '$(TIMING)' ./test/integration ./test/chaos

test-race:
	tools/race $(CORE)

lint:
	tools/lint
	tools/lint-python
	tools/lint-js

layout:
	go test ./internal/testkit/layout

bench:
	go run ./test/bench

# Real foreign clients against the simulator and a cluster's proxy; Node.js and
# Python with discord.py are used where they are. `test/clients/run -v -full` is the long form.
test-clients:
	tools/clients

# Bots in discord.js and discord.py that the nodes run, stopped in each way once. Needs root.
test-workers:
	test/workers/run -parallel 3
	NODE_PATH=$(CURDIR)/test/clients/discordjs/node_modules go test -count=1 ./cli/demo -run 'WorkerDemo$$'

# The same ten times, one test after the other, with the bounds of time. Needs a quiet machine.
workers:
	test/workers/run -v -parallel 1 -times 10

# The console in Chromium, on nodes that are killed under it. Skipped where no browser is.
test-browser:
	cd test/browser && go test -count=1 -timeout 10m ./...

# Each guard of the table in test/guards is taken out of the code: its test must fail
# (docs/testing.md). `go test ./test/guards -run TestGuards/fencing -v` runs one area.
guards:
	go test ./test/guards -run TestGuards -v -timeout 60m

# Faults by seed, in a simulation and then on real processes for 20 minutes
# (docs/testing.md); a short form is in `make test`. Namespaces, for faults of the network,
# need root.
chaos:
	go test ./test/model -run 'TestModel$$|TestScenarios' -v -model.seeds 16000
	go test ./test/chaos -run TestChaos -v -timeout 60m -chaos.time 20m -chaos.seeds 10

# 5,000 messages a second for ten minutes, and a kill every ten seconds.
load:
	go test ./test/chaos -run TestLoad -v -timeout 60m -chaos.load 10m

# An hour of faults that end no process, which must not use more and more.
soak:
	go test ./test/chaos -run TestSoak -v -timeout 90m -chaos.soak 1h

# 500 tickets whose handler fails once, and a kill every two seconds.
tickets:
	go test ./test/integration -run TestTicketsAreCreatedOnce -v -timeout 30m -tickets 500

# An hour of 200 guilds, of which a tenth refuses the bot.
refusals:
	go test ./test/integration -run TestGuildsRefuse -v -timeout 90m -refusals 1h

fuzz:
	tools/fuzz 30

# Archives, packages and checksums for six systems in dist/ (docs/install.md).
release:
	cd tools && go run ./release

# The same commit gives the same bytes, also in another folder and without a cache.
release-check:
	tools/reproduce

# The container image `botnode`, with docker, podman or buildah.
image:
	tools/image

# What is shipped beside the program: packages, unit, manifests, alerts that must fire, and
# backups to S3.
test-deploy:
	tools/deploy

# The manifest on a Kubernetes of one machine: two minutes. Skipped where its programs aren't.
test-kubernetes:
	tools/kubernetes

# `go install ...@latest` and a bot's own module, from outside the checkout.
test-install:
	go test ./test/install -v -outside

# The package under systemd and the containers on Docker's engine, in machines that are
# booted for it. Skipped without root or QEMU.
test-live:
	tools/live

clean:
	rm -rf bin dist
