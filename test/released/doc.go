// Package released holds what authors and operators rely on. testdata has a folder for each
// release, named after its commit. What is in its lists stays, and what comes later may be added.
// api.txt declares its Go API, which apidiff compares with today's.
// A data directory and a backup are beside them, which its program wrote and each later one opens.
//
// A new release is added in a checkout of its commit:
//
//	test/released/write-data COMMIT
//	go test ./test/released -release COMMIT
package released
