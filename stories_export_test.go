package botnode

import (
	"context"

	"github.com/botnode/botnode/internal/story"
)

// SearchStories returns the records that a bot's node finds, for tests outside of the package.
func SearchStories(ctx context.Context, b *Bot, q story.Query) []story.Record {
	rt, n, err := b.running()
	if err != nil {
		return nil
	}
	q.Bot = rt.name
	found, _ := n.Stories().Search(ctx, q) // the tests ask until they find
	return found.Records
}
