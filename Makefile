# The repository's chores. Each is one command that can be typed as well.
.PHONY: build demo check test test-overlapping test-short test-long build-race test-race test-race-all lint
.PHONY: test-clients test-workers test-browser test-packages bench load soak site release image clean gotestsum

build:
	go build -o bin/ ./cmd/...

demo: build
	bin/botnode demo

# Compilers and tests that collect garbage less often take a tenth less of the processors'
# time. The nodes that are run as processes collect theirs as they do in production.
check test test-overlapping test-short test-long test-race test-race-all build-race lint: export GOGC ?= 400

# The tests of botnodesql use the system's SQLite where it is: the driver's own copy takes
# minutes to compile.
SQLITE = $(if $(wildcard /usr/include/sqlite3.h),libsqlite3)

# The short tests take less time than their compilation, which is two fifths cheaper without inlining and data for
# debuggers. Inlining stays where tests count allocations, and in the standard library, except for its large packages in
# which tests spend little time. GOFLAGS also reaches the builds that tests start.
MODULE = github.com/botnode/botnode
INLINED = std $(MODULE)/cache/... $(MODULE)/discord/gateway $(MODULE)/internal/events/...
NOT_INLINED = net/http/... crypto/tls crypto/x509 go/... text/... html/... debug/... database/... encoding/xml
QUICK_BUILD = '-gcflags=all=-l -dwarf=false' $(INLINED:%=-gcflags=%=-dwarf=false) \
	$(NOT_INLINED:%='-gcflags=%=-l -dwarf=false')
# A program without C code links a sixth faster. With these tags it looks up hosts and users in Go, as a release does.
QUICK_LINK = -tags=netgo,osusergo,$(SQLITE)
check test test-overlapping test-short: export GOFLAGS := $(QUICK_BUILD) $(QUICK_LINK) $(shell go env GOFLAGS)

# What a change needs: `make check`, or `make check BASE=COMMIT` for all that differs from a commit.
check:
	@.ci/check

# gotestsum ends with the tests that were skipped, and why. `make lint` vets.
TEST = bin/tools/gotestsum --format pkgname --format-hide-empty-pkg -- -vet=off -count=1

# Unlike `go tool`, this builds with the flags of the tests, and so shares the standard library with them.
test test-overlapping test-short test-long test-race test-race-all: gotestsum
gotestsum:
	@go -C tools build -o ../bin/tools/ gotest.tools/gotestsum

# The slowest packages start first, so that none of them runs alone at the end. The layout's tests come long after
# disgobot, which they would otherwise compile a second time.
PACKAGES = ./test/scenario ./test/integration ./test/manual ./test/chaos ./test/model ./test/scenario/author \
	./disgobot ./botnodesql ./worker/... ./node ./shard/... ./proxy ./cli/... ./fsm . ./internal/testkit/layout \
	./test/... ./...

# Packages run side by side, each on one thread: handing goroutines from thread to thread would take a quarter of the
# time. The long form runs goroutines truly in parallel.
SHORT = GOMAXPROCS=1 $(TEST) -short -timeout 30m -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) -parallel 4

# The packages in test/overlapping.txt, and those of them that it lists whole.
OVERLAPPING = $(shell awk '/^\./ && !seen[$$1]++ { print $$1 }' test/overlapping.txt)
WHOLE = $(shell awk '/^\./ && NF == 1' test/overlapping.txt)

# go test would also compile the packages that no test needs. A broken package stays in the list, and so fails the run.
WITH_TESTS = {{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}

# A compiler's heap is small and short-lived, so it can collect garbage even less often than the tests.
test:
	@GOGC=1200 $(SHORT) -exec "env GOGC=$(GOGC) bash '$(CURDIR)/tools/short-tests' first" \
		$(filter-out $(WHOLE:.%=$(MODULE)%),$(shell go list -e -find -f '$(WITH_TESTS)' $(PACKAGES)))
	@echo "Not run here, since cheaper tests have their subjects (test/overlapping.txt): make test-overlapping"
	@echo "What says 'long form' and names no command is run by: make test-long"
	@echo "Not run here, since they need Node.js or Chromium: make test-clients test-workers test-browser"

test-overlapping:
	$(SHORT) -exec "bash '$(CURDIR)/tools/short-tests' overlapping" $(OVERLAPPING)

# Both of those at once, for some packages: make test-short PACKAGES=./fsm
test-short:
	$(SHORT) $(PACKAGES)

# The same tests in their long forms: more seeds, longer loads, older versions. WITHOUT=test/setup leaves that package
# out. With -e a broken package stays in the list, and so fails the run.
test-long:
	$(TEST) -tags=$(SQLITE) -timeout 90m -p 2 $(filter-out %/$(WITHOUT),$(shell go list -e $(PACKAGES)))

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

# One thread for each package, as in `make test`. The detector finds a race by the missing order between two accesses,
# and so doesn't need them to be simultaneous.
test-race test-race-all:
	GOMAXPROCS=1 CGO_ENABLED=1 $(TEST) -short -timeout 30m -p $$(getconf _NPROCESSORS_ONLN) -parallel 2 $(RACE)

lint:
	tools/lint-go
	tools/lint-python
	tools/lint-js
	tools/lint-shell

# Real foreign clients against the simulator and a cluster's proxy; Node.js and
# Python with discord.py are used where they are. `test/clients/run -v -full` is the long form.
test-clients:
	tools/clients

# The worker tests whose short forms take too long for each push. .ci/release runs their long forms.
SLOW = DeployEndsOnOneReleaseWhenNodesAreKilled DeployThatFailsLosesOnlyWhatItInterrupts \
	NoWorseWithADatabase RunLeavesASilentNode SlowStartFailsNoCommand SpreadBot

# The pattern for -run or -skip that matches exactly the tests in a list.
pattern = "^Test($$(echo $(1) | tr ' ' '|'))$$"

# Bots in discord.js and discord.py that the nodes run, stopped in each way once. Needs root.
test-workers:
	test/workers/run -short -parallel 3 -skip $(call pattern,$(SLOW))
	NODE_PATH=$(CURDIR)/test/clients/discordjs/node_modules go test -count=1 ./cli/demo -run 'WorkerDemo$$'
	@echo "Not run here, but by test/workers/run -short: $(SLOW)"
	@echo "Not run here, but by .ci/release workers: the bots with better-sqlite3"

# The site in Chromium, and the console, on nodes that are killed under it. Skipped where no browser is.
test-browser:
	test/clients/install
	cd test/browser && go test -short -count=1 -timeout 10m ./...

# The npm packages and the wheels, installed from their files by npm and pip where those are.
test-packages:
	cd tools && go test -count=1 ./packages

# Each figure that has a goal, beside its control (docs/benchmarks.md). Needs root and a quiet machine.
bench:
	-test/workers/sqlite/install
	go run ./test/bench

# How long the next two last.
TIME = 10m

# A kill every ten seconds: under a share of the load that the machine is measured to carry, and then under too much.
load:
	go test ./test/chaos -count=1 -run 'TestLoad$$' -v -timeout 3h -chaos.time $(TIME)

# Faults that end no process, which must not use more and more.
soak:
	go test ./test/chaos -count=1 -run 'TestSoak$$' -v -timeout 3h -chaos.time $(TIME)

# The manual as a site, in bin/site. A dead link fails the build.
site:
	tools/site/build

# Archives, packages and checksums for six systems in dist/ (docs/install.md).
release:
	cd tools && go run ./release

# The container image `botnode`, with docker, podman or buildah.
image:
	tools/image

clean:
	rm -rf bin dist
