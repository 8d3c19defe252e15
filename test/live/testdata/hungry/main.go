// Command hungry is a bot whose command takes as much memory as its user asks for.
package main

import (
	"bytes"

	"github.com/botnode/botnode"
)

func take(i *botnode.Interaction, mib struct{ Size int }) error {
	if err := i.Defer(false); err != nil {
		return err
	}
	var blocks [][]byte
	for range mib.Size {
		blocks = append(blocks, bytes.Repeat([]byte{1}, 1<<20))
	}
	return i.Announcef("took %d", len(blocks))
}

func main() {
	b := botnode.New()
	botnode.Slash(b, "take", "Takes memory", take)
	b.Main()
}
