package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/internal/operator/errs"
)

// errorsCommand lists the bot's errors, or shows one group in full.
func errorsCommand(a *remote.Caller) *cobra.Command {
	c := &cobra.Command{
		Use: "errors [ID]", Short: "List the bot's errors by cause, or show one with its stack",
		Args: cobra.MaximumNArgs(1),
	}
	handler := c.Flags().String("handler", "", "only errors of the command or handler `NAME`")
	since := c.Flags().Duration("since", 0, "only errors that occurred within this time")
	var id string
	return remote.Query(a, c, func(ctx context.Context, client *api.Client, args []string) ([]api.ErrorGroup, error) {
		if *since < 0 {
			return nil, terminal.Usagef("--since must not be negative")
		}
		id = strings.Join(args, "")
		groups, err := client.Errors(ctx, *handler)
		groups = slices.DeleteFunc(groups, func(g api.ErrorGroup) bool {
			otherGroup := id != "" && g.ID != id
			tooOld := *since > 0 && time.Since(time.UnixMilli(g.Latest.AtMS)) > *since
			return otherGroup || tooOld
		})
		if err == nil && id != "" && len(groups) == 0 {
			err = errs.WithHint(fmt.Errorf("%w: group of errors %q", errs.ErrNotFound, id),
				"`botnode errors` lists the groups; for the error id in a command's reply, use `botnode why`")
		}
		return groups, err
	}, func(groups []api.ErrorGroup) {
		switch {
		case len(groups) == 0:
			a.Printf("no errors\n")
		case id != "":
			printErrorGroup(a.Printer, &groups[0])
		default:
			printErrorGroups(a.Printer, groups)
		}
	})
}

func printErrorGroups(p *terminal.Printer, groups []api.ErrorGroup) {
	t := terminal.NewTable(p.Style, "ID", "COUNT", "GUILDS", "USERS", "LAST", "WHERE", "ERROR")
	for _, g := range groups {
		where := terminal.OrDash(cmp.Or(g.Place, g.Latest.Handler))
		t.Add(g.ID, g.Count, g.Guilds, g.Users, terminal.TimeAgo(g.Latest.AtMS), where, caughtMark(&g)+errorSummary(&g))
	}
	heading, rows, _ := strings.Cut(t.String(), "\n")
	p.Printf("%s\n", heading)
	for i, row := range strings.Split(strings.TrimSuffix(rows, "\n"), "\n") {
		p.Printf("%s\n", row)
		printInterrupted(p, groups[i].Interrupted, interruptedInList)
	}
	p.Printf("\n`botnode errors ID` shows one with its stack\n")
}

// interruptedInList is how many interrupted events the list of errors shows under one group.
const interruptedInList = 5

// printInterrupted prints the first of a group's interrupted events, under the time of the crash that each belongs to.
func printInterrupted(p *terminal.Printer, events []api.InterruptedEvent, most int) {
	var endedMS int64
	for _, e := range events[:min(len(events), most)] {
		if e.EndedMS != endedMS {
			endedMS = e.EndedMS
			p.Printf("  interrupted at %s:\n", time.UnixMilli(endedMS).Local().Format(time.DateTime))
		}
		p.Printf("    %s\n", terminal.Visible(describeInterrupted(&e)))
	}
	if len(events) > most {
		p.Printf("  and %d more, which `botnode errors ID` shows\n", len(events)-most)
	}
}

func describeInterrupted(e *api.InterruptedEvent) string {
	text := e.Type
	switch {
	case e.Kind == string(origin.Command):
		text = origin.TypedCommand(e.Name)
	case e.Kind != "":
		text = fmt.Sprintf("%s %q", e.Kind, e.Name)
	case e.Type == discord.EventMessageCreate:
		text = "message " + e.Message
	}
	if e.User != "" {
		text += " by user " + e.User
	}
	if e.Channel != "" {
		text += " in channel " + e.Channel
	}
	if e.Pos != 0 {
		text += fmt.Sprintf(" (`botnode why %d`)", e.Pos)
	}
	return text
}

// caughtMark returns the words that go before an error which the bot has caught, and "" for any other error.
func caughtMark(g *api.ErrorGroup) string {
	if g.Kind == api.ErrorCaught {
		return "caught: "
	}
	return ""
}

// errorSummary says in one line what went wrong.
func errorSummary(g *api.ErrorGroup) string {
	text, _, _ := strings.Cut(g.Latest.Error, "\n")
	switch {
	case text == "" || text == api.HiddenText || g.Kind == api.ErrorRefused:
		return g.Latest.Message
	case g.Kind == api.ErrorCrashed, g.Kind == api.ErrorInterrupted, g.Kind == api.ErrorDied:
		text = g.Latest.Message + ": " + text
	}
	return terminal.Shorten(text, 100)
}

func printErrorGroup(p *terminal.Printer, g *api.ErrorGroup) {
	at := func(ms int64) string { return time.UnixMilli(ms).Local().Format(time.DateTime) }
	count := fmt.Sprint(g.Count)
	if g.Users > 0 || g.Guilds > 0 {
		count += fmt.Sprintf(", by %s in %s", plural.Of(g.Users, "user"), plural.Of(g.Guilds, "guild"))
	}
	if g.Mixed {
		count += "; of various causes"
	}
	fields := [][2]any{
		{"error", caughtMark(g) + g.Latest.Message}, {"bot", g.Latest.Bot},
		{"handler", terminal.OrDash(g.Latest.Handler)},
		{"place", terminal.OrDash(g.Place)}, {"count", count}, {"first", at(g.FirstMS) + broughtBy(g)},
		{"last", at(g.Latest.AtMS) + " on " + placeOf(&g.Latest)},
	}
	if text := usersByRelease(g); text != "" {
		fields = append(fields, [2]any{"releases", text})
	}
	if isRefusedToken(g) {
		fields = append(fields, [2]any{"hint", hintRefusedToken})
	}
	p.PrintFields(fields)
	for _, text := range []string{g.Latest.Error, g.Latest.Stack} {
		if text != "" {
			p.Printf("\n  %s\n", strings.ReplaceAll(terminal.VisibleLines(strings.TrimSpace(text)), "\n", "\n  "))
		}
	}
	if strings.Contains(g.Latest.Error+g.Latest.Stack, redact.Hidden) {
		p.Warnf(terminal.HintHidden + "\n")
	}
	if len(g.Interrupted) > 0 {
		p.Printf("\n")
		printInterrupted(p, g.Interrupted, len(g.Interrupted))
	}
	if g.Latest.Pos != 0 {
		p.Printf("\n`botnode why %d` tells the story of its latest event\n", g.Latest.Pos)
	}
}

const hintRefusedToken = "take the token from DISCORD_TOKEN wherever the bot makes a client; " +
	"a node doesn't accept the bot's own token"

// isRefusedToken reports whether a group is that of the proxy's error client_key.
func isRefusedToken(g *api.ErrorGroup) bool {
	return g.Kind == api.ErrorRefused && strings.HasSuffix(g.Latest.Message, "(client_key)")
}

// usersByRelease says how many users have met an error in each release. It returns "" if nothing was deployed.
func usersByRelease(g *api.ErrorGroup) string {
	if len(g.ByRelease) == 0 || g.ByRelease[0].Release == 0 {
		return ""
	}
	var counts []string
	for _, in := range g.ByRelease {
		users := plural.Of(in.Users, "user")
		counts = append(counts,
			fmt.Sprintf("%s in release %d (last %s)", users, in.Release, terminal.TimeAgo(in.LastMS)))
	}
	return strings.Join(counts, ", ")
}

func broughtBy(g *api.ErrorGroup) string {
	switch {
	case g.Commit != "":
		return fmt.Sprintf(" with release %d (commit %.7s)", g.Release, g.Commit)
	case g.Release != 0:
		return fmt.Sprintf(" with release %d", g.Release)
	case g.Version != "":
		return " with version " + g.Version
	}
	return ""
}

// placeOf names the node of an error, and the worker's part if there is one.
func placeOf(h *api.Happening) string {
	if h.Part == "" {
		return h.Node
	}
	return h.Node + ", in part " + h.Part
}
