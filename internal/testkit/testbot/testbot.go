// Package testbot has the bots that the tests of several packages run, in a real process or on a virtual clock.
package testbot

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/process/stock"
)

// Variable is the environment variable that tells a program which bot it is.
const Variable = "TESTBOT"

// Bot is a program for tests. The zero value is the stock binary.
type Bot struct {
	Name string
	New  func(*Process) *botnode.Bot
}

// Process is what a bot sees of its process, in place of package os. Its context ends with the process.
type Process struct {
	context.Context
	PID    int
	Getenv func(name string) string
	// Exit ends the process. On a virtual clock it returns once the node is gone.
	Exit   func(code int)
	Stderr io.Writer
	// DialContext connects to a service of the test.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Main runs the command line of the bot that Variable names, one of this package or of more, and exits.
func Main(more ...Bot) {
	name := os.Getenv(Variable)
	if name == "" {
		os.Exit(stock.Run(context.Background(), os.Args[1:])) //nolint:revive // it stands for the program's main
	}
	all := slices.Concat(more, []Bot{Talk, Tally, Crowd, Stuck})
	i := slices.IndexFunc(all, func(b Bot) bool { return b.Name == name })
	if i < 0 {
		panic(fmt.Sprintf("unknown %s=%q", Variable, name))
	}
	self := &Process{Context: context.Background(), PID: os.Getpid(), Getenv: os.Getenv, Exit: os.Exit,
		Stderr: os.Stderr, DialContext: new(net.Dialer).DialContext}
	all[i].New(self).Main()
}
