// Package setup runs `botnode setup` as a user does: on a laptop, against servers with a real sshd (package sshlab),
// with a bot in discord.js and one in discord.py. The bots count in a SQLite file, so a test sees whether their data
// has survived. `go test ./test/setup -v -run Killed -seed 17` repeats the moments at which a run is killed.
package setup
