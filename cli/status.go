package cli

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/operator/errs"
)

// watchEvery is how often a watched status is read.
const watchEvery = time.Second

// viewCommands show the cluster's condition and change nothing.
type viewCommands struct{ *caller }

func (a viewCommands) statusCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "status", Short: "Show whether the bot is up, what has failed, and the cluster's health", Args: exactly(),
		Long: "Show the bot and its cluster as seen by the node at --http. " +
			"With --check, the exit code reports the cluster's health: " +
			"0 ok, 1 degraded, 3 down or unreachable.",
	}
	watch := c.Flags().BoolP("watch", "w", false, "refresh every second")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	check := c.Flags().Bool("check", false, "exit with 1 if the cluster is degraded, with 3 if it is down, "+
		"or a bot keeps crashing")
	all := c.Flags().Bool("all", false, "list all shards, even if there are many")
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		forScript := *asJSON || *check
		if *watch && forScript {
			return usagef("--watch can't be combined with --json or --check")
		}
		if *watch {
			return a.watch(ctx, client, *all)
		}
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		st, err := a.status(ctx, client, *all)
		if err != nil {
			return err
		}
		if *asJSON {
			err = a.printJSON(st)
		} else {
			a.printf("%s", a.statusText(ctx, client, &st))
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
		return exitError{errs.ExitUnknown}
	}
	return exitError{errs.ExitFailed}
}

func (a viewCommands) watch(ctx context.Context, client *api.Client, all bool) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		once, cancel := context.WithTimeout(ctx, readTimeout)
		st, err := a.status(once, client, all)
		text := ""
		if err != nil {
			text = string(a.style.red(err.Error())) + "\n"
		} else {
			text = a.statusText(once, client, &st)
		}
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		if a.style.on {
			text = "\x1b[H\x1b[2J" + text
		}
		a.printf("%s%s\n", text, a.style.dim(time.Now().Format(time.TimeOnly)))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// statusText lays the status out. If the cluster has a worker, the bot and the problems come before the cluster.
func (a viewCommands) statusText(ctx context.Context, client *api.Client, st *api.Status) string {
	cluster := clusterText(a.style, st)
	problems := problemsText(a.style, st)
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
func clusterText(s style, st *api.Status) string {
	var b strings.Builder
	leader := "none"
	if st.Leader != nil {
		leader = st.Leader.ID
	}
	fmt.Fprintf(&b, "%s %s", s.bold("cluster"), s.grade(st.Health))
	if st.ClusterName != "" {
		fmt.Fprintf(&b, "  %s", s.bold(string(visible(st.ClusterName))))
	}
	if st.ClusterID != "" {
		fmt.Fprintf(&b, "  %s", s.dim(st.ClusterID))
	}
	fmt.Fprintf(&b, "\n  leader %s, term %d, %d of %s alive (%d needed), applied %d of %d log entries\n",
		leader, st.Term, st.Quorum.Have, plural.Of(voters(st), "voter"), st.Quorum.Need,
		st.AppliedIndex, st.CommitIndex)
	fmt.Fprintf(&b, "  seen by %s (%s), version %s%s\n", st.ID, s.grade(st.State), orDash(st.Version), staleText(s, st))
	if st.StateHash.AppliedIndex > 0 {
		fmt.Fprintf(&b, "  state agreed on by a majority at Raft log index %d\n", st.StateHash.AppliedIndex)
	}
	if st.Backups != nil {
		fmt.Fprintf(&b, "  %s\n", backupsText(st.Backups))
	}
	if len(st.Nodes) > 0 {
		fmt.Fprintf(&b, "\n%s\n%s", s.bold("nodes"), nodeTable(s, st).indent("  "))
	}
	if len(st.Bots) > 0 {
		fmt.Fprintf(&b, "\n%s\n%s", s.bold("bots"), botTable(s, st).indent("  "))
	}
	for _, bot := range st.Bots {
		if bot.Fatal != "" {
			fmt.Fprintf(&b, "  %s\n", s.red(bot.Name+": "+bot.Fatal))
		}
	}
	if len(st.Shards) > 0 {
		fmt.Fprintf(&b, "\n%s%s\n%s", s.bold("shards"), hidden(s, st),
			shardTable(s, st.Shards, len(st.Bots) > 1).indent("  "))
	}
	return b.String()
}

func problemsText(s style, st *api.Status) string {
	var b strings.Builder
	if len(st.Problems) > 0 {
		fmt.Fprintf(&b, "%s\n", s.bold("problems"))
		for _, p := range st.Problems {
			fmt.Fprintf(&b, "  %s %s\n      %s\n", s.yellow("!"), withBotName(p.Message, st), s.dim(p.Hint))
		}
	}
	text := paragraphs(b.String(), notesText(s, st))
	if strings.Contains(text, redact.Hidden) {
		return paragraphs(text, string(s.dim(hintHidden))+"\n")
	}
	return text
}

func notesText(s style, st *api.Status) string {
	if len(st.Notes) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", s.bold("notes"))
	for _, n := range st.Notes {
		fmt.Fprintf(&b, "  - %s\n      %s\n", withBotName(n.Message, st), s.dim(n.Hint))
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

func staleText(s style, st *api.Status) painted {
	if st.Stale {
		return ", " + s.yellow("stale: this node can't reach a leader")
	}
	return ""
}

// hidden returns a note if not all shards are listed.
func hidden(s style, st *api.Status) painted {
	total := 0
	for _, b := range st.Bots {
		for _, n := range b.ShardsByState {
			total += n
		}
	}
	if total <= len(st.Shards) {
		return ""
	}
	return s.dim(fmt.Sprintf("  showing the %d least healthy of %d shards; --all shows all", len(st.Shards), total))
}

func nodeTable(s style, st *api.Status) *table {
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
	t := newTable(s, headings...)
	for _, n := range st.Nodes {
		state := s.grade(n.State)
		if !n.Voter && n.State != "nonvoter" {
			state += s.dim(" (nonvoter)")
		}
		status := s.grade(n.Condition())
		if n.Draining {
			status += s.yellow(" draining")
		}
		if n.Outdated {
			status += s.yellow(" outdated")
		}
		if n.Lagging {
			status += s.yellow(" behind")
		}
		id := visible(n.ID)
		if n.ID == st.ID {
			id = s.bold(n.ID)
		}
		row := []any{id, state, status, orDash(n.ClusterAddr)}
		if n.State == "unknown" || n.LastContactMS < 0 {
			row = append(row, "-", lagText(st, &n), contactText(&n), fmt.Sprint(n.Shards), "-", "-", "-")
			if proxies {
				row = append(row, "-", "-")
			}
			if mixed {
				row = append(row, orDash(n.Version))
			}
			t.add(row...)
			continue
		}
		row = append(row, fmt.Sprint(n.AppliedIndex), lagText(st, &n), contactText(&n), fmt.Sprint(n.Shards),
			fmt.Sprintf("%.0f", n.EventsPerS), bytesText(n.MemoryBytes),
			durationText(time.Duration(n.UptimeS)*time.Second))
		if proxies {
			row = append(row, orDash(n.ProxyAddr), fmt.Sprint(n.Clients))
		}
		if mixed {
			row = append(row, orDash(n.Version))
		}
		t.add(row...)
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
	return durationText(time.Duration(n.LastContactMS) * time.Millisecond)
}

func botTable(s style, st *api.Status) *table {
	headings := []string{"name", "shards", ">guilds", ">unacked", ">oldest", ">REST/s", ">identifies", "last takeover"}
	timers := slices.ContainsFunc(st.Bots, func(b api.Bot) bool { return b.Timers.Waiting > 0 })
	if timers {
		headings = append(headings, ">timers", "next timer")
	}
	t := newTable(s, headings...)
	for _, b := range st.Bots {
		oldest := "-"
		if b.Unacked > 0 {
			oldest = durationText(time.Duration(b.OldestMS) * time.Millisecond)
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
		t.add(row...)
	}
	return t
}

func shardsByState(s style, b api.Bot) painted {
	if len(b.ShardsByState) == 0 {
		return s.yellow("none yet")
	}
	var parts []string
	for _, state := range []string{"ready", "moving", "resuming", "connecting", "refused", "stalled",
		"unassigned", "manual"} {
		if n := b.ShardsByState[state]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, s.grade(state)))
		}
	}
	return painted(strings.Join(parts, ", "))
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

func takeoverText(t *api.Takeover) string {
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
	return durationText(time.Duration(math.Round(t.GapMS)) * time.Millisecond)
}

// ownerText shows a shard's owner, and whether an operator has pinned it.
func ownerText(sh api.Shard) string {
	switch sh.Pin {
	case "":
		return orDash(sh.Owner)
	case sh.Owner:
		return sh.Owner + " (pinned)"
	}
	return orDash(sh.Owner) + " (pinned to " + sh.Pin + ")"
}

func shardTable(s style, shards []api.Shard, bots bool) *table {
	headings := []string{">id", "owner", "state", ">epoch", ">seq", ">guilds", ">latency", ">unacked", "last takeover"}
	if bots {
		headings = slices.Insert(headings, 0, "bot")
	}
	t := newTable(s, headings...)
	for _, sh := range shards {
		latency := "-"
		if sh.LatencyMS > 0 {
			latency = fmt.Sprintf("%.0f ms", sh.LatencyMS)
		}
		row := []any{
			fmt.Sprintf("%d/%d", sh.ID, sh.Total), ownerText(sh), s.grade(sh.State),
			fmt.Sprint(sh.Epoch), fmt.Sprint(sh.Seq),
			fmt.Sprint(sh.Guilds), latency, fmt.Sprint(sh.Unacked), takeoverText(sh.LastTakeover),
		}
		if bots {
			row = slices.Insert(row, 0, any(sh.Bot))
		}
		t.add(row...)
	}
	return t
}

// status asks a node for its status, and puts this program's name into the problems.
func (a *caller) status(ctx context.Context, c *api.Client, all bool) (api.Status, error) {
	st, err := c.Status(ctx, all)
	for i, p := range st.Problems {
		st.Problems[i].Message = a.withProgramName(p.Message)
		st.Problems[i].Hint = a.withProgramName(p.Hint)
	}
	for i, n := range st.Notes {
		st.Notes[i].Message = a.withProgramName(n.Message)
		st.Notes[i].Hint = a.withProgramName(n.Hint)
	}
	return st, err
}
