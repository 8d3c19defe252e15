// Command botnode is the stock binary: a node of a cluster without handlers of
// its own, or with the built-in demonstration bot (`start --builtin ping`),
// and the command line that talks to running nodes.
package main

import (
	"context"
	"os"

	"github.com/botnode/botnode/internal/process/stock"
)

func main() { os.Exit(stock.Run(context.Background(), os.Args[1:])) }
