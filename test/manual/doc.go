// Package manual takes the command lines out of the README and all pages of the docs, and runs them as an operator
// does: again and again, in any order, on machines that end, restart and lose their disks. It checks that the bot
// answers each message once meanwhile, that the cluster is intact afterwards, and that no secret is shown. A table
// lists the lines that can't be run here, each with the reason. `go test ./test/manual -v -rounds 30 -seed 17` runs
// more rounds, or repeats a seed.
package manual
