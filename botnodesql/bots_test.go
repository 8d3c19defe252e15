//go:build linux

package botnodesql_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/simbot"
)

// onMessage handles what users write. Messages don't expire, as commands do on a machine that stalls.
func onMessage(bot *botnode.Bot, f func(c *botnode.Context, text string) error) {
	botnode.On(bot, "message", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if e.Author.Bot {
			return nil
		}
		return f(c, e.Content)
	}, botnode.InOrder(botnode.Unordered), botnode.Timeout(patience))
}

// start runs a bot with a database. setUp registers its handlers.
func start(t *testing.T, d *database, nodes int, setUp func(*botnode.Bot, *botnodesql.DB)) *botnodetest.Cluster {
	t.Helper()
	return simbot.Start(t, func() *botnode.Bot {
		bot := botnode.New()
		setUp(bot, d.openIn(bot))
		return bot
	}, botnodetest.Nodes(nodes))
}

// The points at which the bot of ticketBot can die. A ticket's title is the point at which it does.
var (
	pointsOfOnce        = []string{"once/in-transaction", "once/committed"}
	pointsOfAfterCommit = []string{"after/in-handler", "after/in-transaction", "after/committed"}
)

// ticketBot makes a ticket of each message, in the way that the text begins with. It calls die when it has reached
// the point that the text names.
func ticketBot(bot *botnode.Bot, db *botnodesql.DB, die func(ctx context.Context, point string) error) {
	reach := func(ctx context.Context, title, point string) error {
		if title != point {
			return nil
		}
		return die(ctx, point)
	}
	bot.Use(func(next botnode.HandlerFunc) botnode.HandlerFunc {
		return func(c *botnode.Context) error {
			err := next(c)
			if err == nil && !c.Scheduled().IsZero() && strings.Contains(string(c.Raw()), "after/committed") {
				return die(c, "after/committed")
			}
			return err
		}
	})
	life := context.Background()
	bot.OnOpen(func(t *botnode.Task) error {
		life = t
		return nil
	})
	save := botnodesql.AfterCommit(db, "save", func(tx *sql.Tx, t ticket) error {
		if err := insert(tx, t); err != nil {
			return err
		}
		return reach(life, t.Title, "after/in-transaction")
	}, botnode.Timeout(patience), botnode.Retries(20, 10*time.Millisecond))
	onMessage(bot, func(c *botnode.Context, title string) error {
		if strings.HasPrefix(title, "once/") {
			return openOnce(c, db, title, func(point string) error { return reach(c, title, point) })
		}
		n, err := c.KV().Increment("tickets", 1)
		if err != nil {
			return err
		}
		if err := save(c, ticket{n, title}); err != nil {
			return err
		}
		if err := reach(c, title, "after/in-handler"); err != nil {
			return err
		}
		return c.Announce(ticket{n, title}.String())
	})
}

func openOnce(c *botnode.Context, db *botnodesql.DB, title string, reach func(point string) error) error {
	t, err := botnodesql.Once(c, db, "open", func(tx *sql.Tx) (ticket, error) {
		t, err := insertNext(tx, title)
		if err != nil {
			return t, err
		}
		return t, reach("once/in-transaction")
	})
	if err != nil {
		return err
	}
	if err := reach("once/committed"); err != nil {
		return err
	}
	return c.Announce(t.String())
}

// afterDeaths is the table after a ticket for each point. Each way numbers its own.
const afterDeaths = "1:after/in-handler 1:once/in-transaction 2:after/in-transaction 2:once/committed 3:after/committed"
