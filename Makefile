# The repository's chores. Each is one command that can be typed as well.
.PHONY: build demo test test-long test-race test-upgrade lint layout bench test-clients test-workers workers
.PHONY: build-race test-race-all test-workers-timed test-large test-browser test-browser-large
.PHONY: guards chaos load soak tickets refusals fuzz
.PHONY: release release-check test-packages image test-deploy test-kubernetes test-install test-live clean

build:
	go build -o bin/ ./cmd/...

demo: build
	bin/botnode demo

# Compilers and tests that collect garbage less often take a tenth less of the processors'
# time. The nodes that are run as processes collect theirs as they do in production.
test test-long test-race test-race-all build-race lint: export GOGC ?= 400

# gotestsum ends with the tests that were skipped, and why. `make lint` vets.
TEST = tools/tool gotestsum --format pkgname --format-hide-empty-pkg -- -vet=off -count=1

# The slowest packages start first, so that none of them runs alone at the end.
PACKAGES = ./test/scenario ./test/integration ./test/manual ./test/chaos ./test/model ./node ./...

# The tests of botnodesql use the system's SQLite where it is: the driver's own copy takes
# minutes to compile.
SQLITE = $(if $(wildcard /usr/include/sqlite3.h),-tags libsqlite3)

# Packages run side by side, each on one thread: handing goroutines from thread to thread would take a quarter of the
# time. The long form runs goroutines truly in parallel.
test:
	GOMAXPROCS=1 $(TEST) $(SQLITE) -short -timeout 20m -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) -parallel 4 $(PACKAGES)
	@echo "What says 'long form' and names no command is run by: make test-long"
	@echo "Not run here, since they need Node.js or Chromium: make test-clients test-workers test-browser"

# The same tests in their long forms: more seeds, longer loads, older versions.
test-long:
	$(TEST) $(SQLITE) -timeout 60m -p 2 $(PACKAGES)

# The packages whose concurrency matters most, without those that start no goroutine and take long. The slowest
# come first.
RACED = ./shard/... ./internal/author/drafts ./consensus ./consensus/forward ./discord/gateway/... ./discord/rest/... \
	./transport/... ./membership/... ./worker/controller
# test-race-all adds those that take longer.
test-race-all: RACED += ./proxy/... ./node/... . ./admin/... ./worker/... ./fsm/... ./cache/... ./consensus/... \
	./discord/... ./internal/... ./replica/... ./trust/...
SERIAL = /(shard/protocol|internal/input/kvjson|internal/testkit/layout|internal/author/crontab)$$

# A race's report needs no data for debuggers.
RACE = -race -gcflags=all=-dwarf=false $$(go list $(RACED) | grep -Ev '$(SERIAL)')

# Fills the build cache for test-race, and links nothing.
build-race:
	CGO_ENABLED=1 go list -export -test $(RACE) >/dev/null

# One thread for each package, because Go 1.26 gives all timers of a virtual clock one context of the race detector.
# The detector crashes when two threads fire such timers at once (https://go.dev/issue/78156). It finds a race by the
# missing order between two accesses, and so doesn't need them to be simultaneous.
test-race test-race-all:
	GOMAXPROCS=1 CGO_ENABLED=1 $(TEST) -short -timeout 30m -p $$(getconf _NPROCESSORS_ONLN) -parallel 2 $(RACE)

# From older versions to this one and back, node by node under load. It builds them from git's history.
test-upgrade:
	$(TEST) ./test/integration -run 'Upgrade|GoBack|NoWayBack'

lint:
	tools/tool golangci-lint run ./...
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

# The worker tests whose short forms take too long for each push. .ci/release runs their long forms.
SLOW = DeployEndsOnOneReleaseWhenNodesAreKilled DeployThatFailsLosesOnlyWhatItInterrupts Migration \
	NoWorseWithADatabase RunLeavesASilentNode SlowStartFailsNoInteraction SpreadBot

# The pattern for -run or -skip that matches exactly the tests in a list.
pattern = "^Test($$(echo $(1) | tr ' ' '|'))$$"

# Bots in discord.js and discord.py that the nodes run, stopped in each way once. Needs root.
test-workers:
	test/workers/run -short -parallel 3 -skip $(call pattern,$(SLOW))
	NODE_PATH=$(CURDIR)/test/clients/discordjs/node_modules go test -count=1 ./cli/demo -run 'WorkerDemo$$'
	@echo "Not run here, but by test/workers/run -short: $(SLOW)"
	@echo "Not run here, but by make test-workers-timed: the bots with better-sqlite3"

# Only the long forms have the bots with better-sqlite3, since it may compile for minutes.
BETTER_SQLITE = test/workers/sqlite/node_modules
$(BETTER_SQLITE): test/workers/sqlite/package-lock.json
	npm ci --prefix test/workers/sqlite --loglevel=error || { rm -rf $@; exit 1; }
LONG_WORKERS = test/workers/run -v -parallel 1 -better-sqlite3 "$(CURDIR)/$(BETTER_SQLITE)"

# The tests that assert bounds of time, or do more, if -times is above 1. Needs a quiet machine.
TIMED = Commands CostOfRunningOnce DeployOfOneFileIsQuick FilesOverhead Overhead RestartAfterAKill \
	RunLeavesASilentNode SpreadBot LongAbsence SpareWithoutNodeJS BusyBotCatchesUp TimersDontDelayTheFirstAnswer \
	FailedRequestsFareNoWorseThanWithTheLibraryAlone FilesFollowTheBot SlowStartFailsNoInteraction \
	NoWorseWithADatabase NoWorseThanAPlainSupervisor
test-workers-timed: $(BETTER_SQLITE)
	$(LONG_WORKERS) -times 3 -timeout 230m -run $(call pattern,$(TIMED))

# All of them ten times, one test after the other, with the bounds of time. Needs a quiet machine.
workers: $(BETTER_SQLITE)
	$(LONG_WORKERS) -times 10 -timeout 12h

# The console in Chromium, on nodes that are killed under it. Skipped where no browser is.
test-browser:
	test/clients/install
	cd test/browser && go test -count=1 -timeout 10m ./...

# What the console costs with 100,000 guilds. Needs a quiet machine.
test-browser-large:
	cd test/browser && BOTNODE_LARGE=1 go test -count=1 -v -run TestLarge .

# The tests that take minutes or gigabytes: a day of stories, a backlog of a million messages, 100,000 timers, and the
# scenarios that have larger loads with -rounds.
test-large:
	go test ./internal/diagnostics/story -count=1 -v -run ADay -day
	go test ./test/integration -count=1 -v -run TestBacklogHasABound -backlog
	go test ./test/scenario/author -count=1 -v -run 'AnHour|Winner' -full
	go test ./test/scenario -count=1 -v -timeout 20m -run 'BotGetsMoreShards|CountersAreExact|PeopleGoBefore' -rounds 1

# Each guard of the table in test/guards is taken out of the code: its test must fail
# (docs/testing.md). `go test ./test/guards -run TestGuards/fencing -v` runs one area.
guards:
	go test ./test/guards -count=1 -run TestGuards -v -timeout 60m

# Faults by seed, in the model, on a virtual clock, and then on real processes for 20 minutes
# (docs/testing.md); a short form is in `make test`. Namespaces, for faults of the network,
# need root.
chaos:
	go test ./test/model -count=1 -run 'TestModel$$|TestScenarios' -v -timeout 60m -model.seeds 16000
	go test ./test/chaos -count=1 -run TestSearch -timeout 6h -chaos.seeds 2000
	go test ./test/chaos -count=1 -run TestSearch -timeout 1h -chaos.seeds 100 \
		-chaos.kinds op-forget-slow,member-demote,kill-unheard
	go test ./test/guards -count=1 -run TestSearchFinds -v -timeout 2h
	go test ./test/chaos -count=1 -run TestChaos -v -timeout 60m -chaos.time 20m -chaos.seeds 10

# 5,000 messages a second for ten minutes, and a kill every ten seconds.
load:
	go test ./test/chaos -count=1 -run TestLoad -v -timeout 60m -chaos.load 10m

# An hour of faults that end no process, which must not use more and more.
soak:
	go test ./test/chaos -count=1 -run TestSoak -v -timeout 90m -chaos.soak 1h

# 500 tickets whose handler fails once, and a kill every two seconds.
tickets:
	go test ./test/scenario -count=1 -run TestTicketsAreCreatedOnce -v -timeout 30m -tickets 500

# An hour of 200 guilds, of which a tenth refuses the bot.
refusals:
	go test ./test/scenario -count=1 -run TestGuildsRefuse -v -timeout 90m -refusals 1h

fuzz:
	tools/fuzz 30

# Archives, packages and checksums for six systems in dist/ (docs/install.md).
release:
	cd tools && go run ./release

# The same commit gives the same bytes, also in another folder and without a cache.
release-check:
	tools/reproduce

# The npm packages and the wheels, installed from their files by npm and pip where those are.
test-packages:
	cd tools && go test -count=1 ./packages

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
	go test ./test/install -count=1 -v -outside

# The package under systemd and the containers on Docker's engine, in machines that are
# booted for it. Skipped without root or QEMU.
test-live:
	tools/live

clean:
	rm -rf bin dist
