package inspect

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/operator/errs"
)

// watchEvery is how often a watched status is read.
const watchEvery = time.Second

// viewCommands show the cluster's condition and change nothing.
type viewCommands struct{ *remote.Caller }

func (a viewCommands) statusCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "status", Short: "Show whether the bot is up, what has failed, and the cluster's health",
		Args: terminal.Exactly(),
		Long: "Show the bot and its cluster as seen by the node at --http. " +
			"With --check, the exit code reports the cluster's health: " +
			"0 ok, 1 degraded, 3 down or unreachable.",
	}
	watch := c.Flags().BoolP("watch", "w", false, "refresh every second")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	check := c.Flags().Bool("check", false, "exit with 1 if the cluster is degraded, with 3 if it is down, "+
		"or a bot keeps crashing")
	all := c.Flags().Bool("all", false, "list all shards, even if there are many")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		forScript := *asJSON || *check
		if *watch && forScript {
			return terminal.Usagef("--watch can't be combined with --json or --check")
		}
		if *watch {
			return a.watch(ctx, client, *all)
		}
		ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		defer cancel()
		st, err := Status(ctx, a.Caller, client, *all)
		if err != nil {
			return err
		}
		if *asJSON {
			err = a.PrintJSON(st)
		} else {
			a.Printf("%s", a.statusText(ctx, client, &st))
		}
		if err == nil && *check {
			return healthExit(&st)
		}
		return err
	})
}

// healthExit turns a health into an exit code.
func healthExit(st *api.Status) error {
	switch st.Health {
	case "ok":
		return nil
	case "down":
		return terminal.ExitError{Code: errs.ExitUnknown}
	}
	return terminal.ExitError{Code: errs.ExitFailed}
}

func (a viewCommands) watch(ctx context.Context, client *api.Client, all bool) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		once, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		st, err := Status(once, a.Caller, client, all)
		text := ""
		if err != nil {
			text = string(a.Style.Red(err.Error())) + "\n"
		} else {
			text = a.statusText(once, client, &st)
		}
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		if a.Style.On {
			text = "\x1b[H\x1b[2J" + text
		}
		a.Printf("%s%s\n", text, a.Style.Dim(time.Now().Format(time.TimeOnly)))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// statusText lays the status out. If the cluster has a worker, the bot and the problems come before the cluster.
func (a viewCommands) statusText(ctx context.Context, client *api.Client, st *api.Status) string {
	cluster := clusterText(a.Style, st)
	problems := problemsText(a.Style, st)
	bots := a.botsText(ctx, client, st)
	if !slices.ContainsFunc(st.Bots, hasWorker) {
		return paragraphs(cluster, bots, problems)
	}
	return paragraphs(bots, problems, cluster)
}

// paragraphs puts a blank line between those texts that aren't empty.
func paragraphs(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "\n")
}

// clusterText shows the health, the nodes, the bots and the shards.
func clusterText(s terminal.Style, st *api.Status) string {
	var b strings.Builder
	leader := "none"
	if st.Leader != nil {
		leader = st.Leader.ID
	}
	fmt.Fprintf(&b, "%s %s", s.Bold("cluster"), s.Grade(st.Health))
	if st.ClusterName != "" {
		fmt.Fprintf(&b, "  %s", s.Bold(string(terminal.Visible(st.ClusterName))))
	}
	if st.ClusterID != "" {
		fmt.Fprintf(&b, "  %s", s.Dim(st.ClusterID))
	}
	fmt.Fprintf(&b, "\n  leader %s, term %d, %d of %s alive (%d needed), applied %d of %d log entries\n",
		leader, st.Term, st.Quorum.Have, plural.Of(voters(st), "voter"), st.Quorum.Need,
		st.AppliedIndex, st.CommitIndex)
	fmt.Fprintf(&b, "  seen by %s (%s), version %s%s\n", st.ID, s.Grade(st.State), terminal.OrDash(st.Version),
		staleText(s, st))
	if st.StateHash.AppliedIndex > 0 {
		fmt.Fprintf(&b, "  state agreed on by a majority at Raft log index %d\n", st.StateHash.AppliedIndex)
	}
	if st.Backups != nil {
		fmt.Fprintf(&b, "  %s\n", backupsText(st.Backups))
	}
	if len(st.Nodes) > 0 {
		fmt.Fprintf(&b, "\n%s\n%s", s.Bold("nodes"), nodeTable(s, st).Indent("  "))
	}
	if len(st.Bots) > 0 {
		fmt.Fprintf(&b, "\n%s\n%s", s.Bold("bots"), botTable(s, st).Indent("  "))
	}
	for _, bot := range st.Bots {
		if bot.Fatal != "" {
			fmt.Fprintf(&b, "  %s\n", s.Red(bot.Name+": "+bot.Fatal))
		}
	}
	if len(st.Shards) > 0 {
		fmt.Fprintf(&b, "\n%s%s\n%s", s.Bold("shards"), hidden(s, st),
			ShardTable(s, st.Shards, len(st.Bots) > 1).Indent("  "))
	}
	return b.String()
}

func problemsText(s terminal.Style, st *api.Status) string {
	var b strings.Builder
	if len(st.Problems) > 0 {
		fmt.Fprintf(&b, "%s\n", s.Bold("problems"))
		for _, p := range st.Problems {
			fmt.Fprintf(&b, "  %s %s\n      %s\n", s.Yellow("!"), withBotName(p.Message, st), s.Dim(p.Hint))
		}
	}
	text := paragraphs(b.String(), notesText(s, st))
	if strings.Contains(text, redact.Hidden) {
		return paragraphs(text, string(s.Dim(terminal.HintHidden))+"\n")
	}
	return text
}

func notesText(s terminal.Style, st *api.Status) string {
	if len(st.Notes) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", s.Bold("notes"))
	for _, n := range st.Notes {
		fmt.Fprintf(&b, "  - %s\n      %s\n", withBotName(n.Message, st), s.Dim(n.Hint))
	}
	return b.String()
}

func voters(st *api.Status) (n int) {
	for _, node := range st.Nodes {
		if node.Voter {
			n++
		}
	}
	return n
}

func staleText(s terminal.Style, st *api.Status) terminal.Painted {
	if st.Stale {
		return ", " + s.Yellow("stale: this node can't reach a leader")
	}
	return ""
}

// hidden returns a note if not all shards are listed.
func hidden(s terminal.Style, st *api.Status) terminal.Painted {
	total := 0
	for _, b := range st.Bots {
		for _, n := range b.ShardsByState {
			total += n
		}
	}
	if total <= len(st.Shards) {
		return ""
	}
	return s.Dim(fmt.Sprintf("  showing the %d least healthy of %d shards; --all shows all", len(st.Shards), total))
}

func nodeTable(s terminal.Style, st *api.Status) *terminal.Table {
	headings := []string{"id", "state", "status", "cluster", ">applied", ">lag",
		">contact", ">shards", ">ev/s", ">memory", ">up"}
	proxies := slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.ProxyAddr != "" })
	if proxies {
		headings = append(headings, "proxy", ">clients")
	}
	versions := make(map[string]bool)
	for _, n := range st.Nodes {
		versions[n.Version] = n.Version != "" // a dead node's version may be unknown
	}
	delete(versions, "")
	mixed := len(versions) > 1
	if mixed { // an upgrade is in progress
		headings = append(headings, "version")
	}
	t := terminal.NewTable(s, headings...)
	for _, n := range st.Nodes {
		state := s.Grade(n.State)
		if !n.Voter && n.State != "nonvoter" {
			state += s.Dim(" (nonvoter)")
		}
		status := s.Grade(n.Condition())
		if n.Draining {
			status += s.Yellow(" draining")
		}
		if n.Outdated {
			status += s.Yellow(" outdated")
		}
		if n.Lagging {
			status += s.Yellow(" behind")
		}
		id := terminal.Visible(n.ID)
		if n.ID == st.ID {
			id = s.Bold(n.ID)
		}
		row := []any{id, state, status, terminal.OrDash(n.ClusterAddr)}
		if n.State == "unknown" || n.LastContactMS < 0 {
			row = append(row, "-", lagText(st, &n), contactText(&n), fmt.Sprint(n.Shards), "-", "-", "-")
			if proxies {
				row = append(row, "-", "-")
			}
			if mixed {
				row = append(row, terminal.OrDash(n.Version))
			}
			t.Add(row...)
			continue
		}
		row = append(row, fmt.Sprint(n.AppliedIndex), lagText(st, &n), contactText(&n), fmt.Sprint(n.Shards),
			fmt.Sprintf("%.0f", n.EventsPerS), terminal.BytesText(n.MemoryBytes),
			terminal.DurationText(time.Duration(n.UptimeS)*time.Second))
		if proxies {
			row = append(row, terminal.OrDash(n.ProxyAddr), fmt.Sprint(n.Clients))
		}
		if mixed {
			row = append(row, terminal.OrDash(n.Version))
		}
		t.Add(row...)
	}
	return t
}

// lagText is how many committed entries a node lacks or hasn't applied.
func lagText(st *api.Status, n *api.Node) string {
	switch {
	case n.State != "unknown":
		return fmt.Sprint(max(n.Behind, st.CommitIndex-min(n.AppliedIndex, st.CommitIndex)))
	case n.Behind > 0:
		return fmt.Sprint(n.Behind)
	}
	return "-"
}

func contactText(n *api.Node) string {
	if n.LastContactMS < 0 {
		return "-"
	}
	return terminal.DurationText(time.Duration(n.LastContactMS) * time.Millisecond)
}

func botTable(s terminal.Style, st *api.Status) *terminal.Table {
	headings := []string{"name", "shards", ">guilds", ">unacked", ">oldest", ">REST/s", ">identifies", "last takeover"}
	timers := slices.ContainsFunc(st.Bots, func(b api.Bot) bool { return b.Timers.Waiting > 0 })
	if timers {
		headings = append(headings, ">timers", "next timer")
	}
	t := terminal.NewTable(s, headings...)
	for _, b := range st.Bots {
		oldest := "-"
		if b.Unacked > 0 {
			oldest = terminal.DurationText(time.Duration(b.OldestMS) * time.Millisecond)
		}
		budget := "-"
		if b.Identify.Limit > 0 {
			budget = fmt.Sprintf("%d of %d", b.Identify.Remaining, b.Identify.Limit)
		}
		row := []any{b.Name, shardsByState(s, b), b.Guilds, b.Unacked, oldest,
			fmt.Sprintf("%.0f", b.RESTPerS), budget, lastTakeover(st.Shards, b.Name)}
		switch {
		case b.Timers.Waiting > 0:
			row = append(row, b.Timers.Waiting, fromNow(time.UnixMilli(b.Timers.NextMS)))
		case timers:
			row = append(row, 0, "-")
		}
		t.Add(row...)
	}
	return t
}

func shardsByState(s terminal.Style, b api.Bot) terminal.Painted {
	if len(b.ShardsByState) == 0 {
		return s.Yellow("none yet")
	}
	var parts []string
	for _, state := range []string{"ready", "moving", "resuming", "connecting", "refused", "stalled",
		"unassigned", "manual"} {
		if n := b.ShardsByState[state]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, s.Grade(state)))
		}
	}
	return terminal.Painted(strings.Join(parts, ", "))
}

func lastTakeover(shards []api.Shard, bot string) string {
	var last *api.Takeover
	for _, sh := range shards {
		t := sh.LastTakeover
		if sh.Bot != bot || t == nil || t.Kind == "normal" {
			continue
		}
		if last == nil || t.At.After(last.At) {
			last = t
		}
	}
	if last == nil {
		return "-"
	}
	return fmt.Sprintf("%s %s, %s", last.At.Local().Format(time.TimeOnly), last.Kind, gapText(last))
}

// TakeoverText describes the last take-over of a shard.
func TakeoverText(t *api.Takeover) string {
	if t == nil {
		return "-"
	}
	text := t.Kind
	if t.From != "" {
		text += " from " + t.From
	}
	return text + ", " + gapText(t)
}

func gapText(t *api.Takeover) string {
	return terminal.DurationText(time.Duration(math.Round(t.GapMS)) * time.Millisecond)
}

// ownerText shows a shard's owner, and whether an operator has pinned it.
func ownerText(sh api.Shard) string {
	switch sh.Pin {
	case "":
		return terminal.OrDash(sh.Owner)
	case sh.Owner:
		return sh.Owner + " (pinned)"
	}
	return terminal.OrDash(sh.Owner) + " (pinned to " + sh.Pin + ")"
}

// ShardTable lists shards. With bots, it also names their bots.
func ShardTable(s terminal.Style, shards []api.Shard, bots bool) *terminal.Table {
	headings := []string{">id", "owner", "state", ">epoch", ">seq", ">guilds", ">latency", ">unacked", "last takeover"}
	if bots {
		headings = slices.Insert(headings, 0, "bot")
	}
	t := terminal.NewTable(s, headings...)
	for _, sh := range shards {
		latency := "-"
		if sh.LatencyMS > 0 {
			latency = fmt.Sprintf("%.0f ms", sh.LatencyMS)
		}
		row := []any{
			fmt.Sprintf("%d/%d", sh.ID, sh.Total), ownerText(sh), s.Grade(sh.State),
			fmt.Sprint(sh.Epoch), fmt.Sprint(sh.Seq),
			fmt.Sprint(sh.Guilds), latency, fmt.Sprint(sh.Unacked), TakeoverText(sh.LastTakeover),
		}
		if bots {
			row = slices.Insert(row, 0, any(sh.Bot))
		}
		t.Add(row...)
	}
	return t
}

// Status asks a node for its status, and puts this program's name into the problems.
func Status(ctx context.Context, a *remote.Caller, c *api.Client, all bool) (api.Status, error) {
	st, err := c.Status(ctx, all)
	for i, p := range st.Problems {
		st.Problems[i].Message = a.WithProgramName(p.Message)
		st.Problems[i].Hint = a.WithProgramName(p.Hint)
	}
	for i, n := range st.Notes {
		st.Notes[i].Message = a.WithProgramName(n.Message)
		st.Notes[i].Hint = a.WithProgramName(n.Hint)
	}
	return st, err
}
