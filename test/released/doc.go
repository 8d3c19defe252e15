// Package released holds what authors and operators rely on. What is in the lists of testdata stays, and what comes
// later may be added: api.txt declares the Go API, which apidiff compares with today's, and operators.txt has the
// commands, flags, routes and metrics. They are those of the newest release, and contain the earlier ones.
//
// Each release also has a folder, named after its commit, with a data directory and a backup that its program wrote
// and each later one opens. From b21134f0 on both have replicated files, and releases of testdata/bot.py. The folder
// then also has the sums of those files on the worker's disk, and the two tokens of that throwaway cluster.
//
// A new release is added in a checkout of its commit. The lists are replaced only by ones that contain them:
//
//	test/released/write-data COMMIT
//	go test ./test/released -release
package released
