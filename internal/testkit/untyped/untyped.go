// Package untyped gives tests commands and timers without the Go types that an author declares for them.
package untyped

import (
	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
)

// Slash registers a command by the definition that Discord gets. Its function reads the options itself.
func Slash(in botnode.Registrar, def dgo.SlashCommandCreate, f func(*botnode.Interaction) error) {
	run := func(i *botnode.Interaction, _ struct{}) error { return f(i) }
	botnode.Slash(in, def.Name, def.Description, run, botnode.Customize(func(c *dgo.SlashCommandCreate) { *c = def }))
}

// Timer returns a handle that sets the timers of the named function with any value. A handle knows only that name, so
// it serves every bot that has such a function.
func Timer(function string) botnode.TimerHandle[any] {
	return botnode.NewTimer(botnode.New(), function, func(*botnode.Context, any) error { return nil })
}
