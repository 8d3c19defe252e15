package bots

import (
	"context"
	"errors"

	"github.com/botnode/botnode/discord"
)

// intentFlags has, for each privileged intent, the two flags of an application that allow it. One is set after
// Discord's review, the other by a switch in the developer portal (resources/application.mdx, "Application Flags").
var intentFlags = map[discord.Intents]uint64{
	discord.IntentGuildPresences: 1<<12 | 1<<13,
	discord.IntentGuildMembers:   1<<14 | 1<<15,
	discord.IntentMessageContent: 1<<18 | 1<<19,
}

// Denied asks Discord which privileged intents the bot's application may not have.
func (b *Bot) Denied(ctx context.Context) (denied discord.Intents, err error) {
	var application struct {
		Flags *uint64 `json:"flags"`
	}
	if err := b.get(ctx, "/applications/@me", &application); err != nil {
		return 0, err
	}
	if application.Flags == nil {
		return 0, errors.New(`no "flags" field in Discord's response to GET /applications/@me`)
	}
	for intent, flags := range intentFlags {
		if *application.Flags&flags == 0 {
			denied |= intent
		}
	}
	return denied, nil
}
