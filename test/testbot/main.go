// Command testbot runs the bot of package testbot that TESTBOT names. It is for tests that can't be the program
// themselves: those of another module, and those that shift a process's clock.
package main

import (
	"os"

	"github.com/botnode/botnode/internal/testkit/testbot"
)

func main() {
	if path := os.Getenv(testbot.ClockFile); path != "" {
		shiftClock(path)
	}
	testbot.Main()
}
