package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/input/suggest"
)

// errStopping is why a node ends a followed stream.
var errStopping = errors.New("the node is stopping")

// eventCommands show the journal: the bot's events that the cluster has stored.
type eventCommands struct{ *remote.Caller }

func (a eventCommands) command() *cobra.Command {
	c := &cobra.Command{
		Use: "events", Short: "Print the bot's recent events, or follow new ones", Args: terminal.Exactly(),
		Long: "Print the recent events that the cluster has stored. With -f, print new events until interrupted; " +
			"if the node restarts, the command reconnects and resumes at the next event. " +
			"If events are no longer stored, the command prints a line that says which are missing.",
	}
	var q api.EventsQuery
	fs := c.Flags()
	fs.BoolVarP(&q.Follow, "follow", "f", false, "follow new events")
	fs.Uint64Var(&q.From, "from", 0, "start at the event with this position (sequence number)")
	fs.StringVar(&q.Type, "type", "", "only events of this type, such as MESSAGE_CREATE")
	fs.StringVar(&q.Guild, "guild", "", "only events of this guild")
	asJSON := fs.Bool("json", false, "print one JSON object per line")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if q.Type != "" && !slices.Contains(discord.AllEvents(), q.Type) {
			a.warnType(q.Type)
		}
		err := a.stream(ctx, client, q, *asJSON)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // an interrupt is how following ends
		}
		return err
	})
}

// stream prints events. If the connection breaks, it reconnects and continues after the last event that it received.
func (a eventCommands) stream(ctx context.Context, client *api.Client, q api.EventsQuery, asJSON bool) error {
	f := remote.Follower{Printer: a.Printer}
	var printErr error
	event := func(e api.Event) error {
		f.Answered()
		printErr = a.printEvent(e, asJSON)
		return printErr
	}
	gap := func(g api.Gap) error {
		f.Answered()
		printErr = a.printGap(g, asJSON)
		return printErr
	}
	for {
		next, err := client.StreamEvents(ctx, q, event, gap)
		if printErr != nil {
			return err
		}
		// Without -f, a script is waiting for the end, so a broken stream is only tried again if it has made progress.
		worthRetrying := err != nil && next != q.From
		if !q.Follow && !worthRetrying {
			return err
		}
		if err == nil || errors.Is(err, api.ErrStreamBroke) {
			f.Answered()
		}
		q.From = next
		if err := f.Retry(ctx, cmp.Or(err, errStopping)); err != nil {
			return err
		}
	}
}

// warnType says that a type of events isn't documented: it may be new, or mistyped.
func (a eventCommands) warnType(name string) {
	hint := ""
	if near := suggest.Closest(strings.ToUpper(name), discord.AllEvents()); near != "" {
		hint = fmt.Sprintf("; did you mean %s?", near)
	}
	_, _ = fmt.Fprintf(a.ErrOut, "%s: %s is not a documented Discord event type%s\n", a.Name, name, hint)
}

func (a eventCommands) printEvent(e api.Event, asJSON bool) error {
	if asJSON {
		return a.JSONLine(e)
	}
	guild := ""
	if e.Guild != "" {
		guild = " guild " + e.Guild
	}
	origin := fmt.Sprintf("%d %s shard %d", e.Pos, time.UnixMilli(e.AtMS).Local().Format("15:04:05.000"), e.Shard)
	_, err := fmt.Fprintf(a.Out, "%s %s %s%s %s\n", a.Style.Dim(origin),
		a.Style.Bold(e.Type), a.Style.Dim(fmt.Sprintf("seq %d", e.Seq)), guild,
		terminal.Visible(terminal.Shorten(string(e.Data), 120)))
	return err
}

func (a eventCommands) printGap(g api.Gap, asJSON bool) error {
	if asJSON {
		return a.JSONLine(map[string]api.Gap{"gap": g})
	}
	_, err := fmt.Fprintf(a.Out, "%s\n",
		a.Style.Yellow(fmt.Sprintf("gap: events %d to %d are missing (%s)", g.From, g.To, g.Reason)))
	return err
}
