// Package released checks that a new version keeps all that authors and operators rely on. The lists in testdata
// describe the newest release, and contain those of earlier releases. A later version may add to them, and removes only
// what the release's manual doesn't show, with a step in the changelog. api.txt declares the Go API, which apidiff
// compares with today's. operators.txt has the commands, flags, routes and metrics.
//
// Each release also has a folder, named after its commit. It has a data directory and a backup that the release's
// program wrote, and that every later program must open. From b21134f0 on both have replicated files, and releases of
// testdata/bot.py. The folder then also has the sums of those files on the worker's disk, and the two tokens of that
// throwaway cluster.
//
// From fdcbf547 on both have variables too, and there are two more folders. The folder parts has the directory and the
// backup of a worker with two parts. The folder project has what `botnode setup` has left on a laptop and on a host.
//
// From ed567a7f on there are two further folders with a directory and a backup. The folder settings has a worker with
// replicated settings, saved files and their sums, and releases that have a command. The folder manager has a
// ShardingManager that is spread.
//
// From e190fe84 on, the folder home has a worker that is away from its home node, and the folder caches has guilds with
// stickers, scheduled events, stages and sounds. The folder go-project is like project, for a bot in Go.
//
// From 08d444c7 on, the folder home also has worker_failover_after, the first entry of fsm.Config.Settings.
//
// A new release is added as root, in a checkout of its commit, before Version is raised. The lists are replaced only
// by ones that contain them:
//
//	test/clients/install
//	test/released/write-data COMMIT
//	go test ./test/released -release -run 'GoAPI|Operators'
//
// Its commit then becomes testproc.LastRelease, and test/integration/goback_test.go lists the release before it. Its
// rules become fsm.OldestRules, and the code outside of fsm stops asking for them.
package released
