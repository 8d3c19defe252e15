package inspect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
)

// whyCommand returns `botnode why`, which shows stories: the nodes' records of what became of an event.
func whyCommand(a *remote.Caller) *cobra.Command {
	c := &cobra.Command{
		Use: "why [LINK | ERROR-ID | POS]", Short: "Explain what happened to an event, or why a user got no reply",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return terminal.Usagef("%s takes at most one message link, error id or event position",
					cmd.CommandPath())
			}
			return nil
		},
	}
	var q api.WhyQuery
	fs := c.Flags()
	fs.Var(idFlag{&q.User}, "user", "only events of this user")
	fs.Var(idFlag{&q.Guild}, "guild", "only events of this guild")
	fs.Var(idFlag{&q.Channel}, "channel", "only events of this channel")
	fs.StringVar(&q.Command, "command", "", "only interactions whose command name or custom id is `NAME`")
	fs.DurationVar(&q.Since, "since", 0, "how far to look back (default: 1d)")
	fs.BoolVar(&q.Failed, "failed", false, "only events with a failure")
	fs.IntVar(&q.Limit, "limit", 10, "maximum number of events to show")
	return remote.Query(a, c, func(ctx context.Context, client *api.Client, args []string) (api.Why, error) {
		q.Ref = strings.Join(args, "")
		return client.Why(ctx, q)
	}, func(why api.Why) {
		// As with printf, a closed output is no failure.
		_ = writeWhy(terminal.RenamingWriter{Printer: a.Printer, To: a.Out}, a.Style, why)
	})
}

// idFlag is a flag whose value is one of Discord's ids.
type idFlag struct{ id *discord.Snowflake }

func (f idFlag) Type() string { return "ID" }

func (f idFlag) String() string {
	if *f.id == 0 {
		return ""
	}
	return f.id.String()
}

func (f idFlag) Set(text string) (err error) {
	if *f.id, err = discord.ParseSnowflake(text); err != nil || *f.id == 0 {
		return fmt.Errorf("invalid ID %q: "+
			"to copy an ID, turn on Discord's developer mode and right-click the user, guild or channel", text)
	}
	return nil
}

// writeWhy writes the stories from the oldest to the newest, so that the verdict is the last thing on the screen.
func writeWhy(w io.Writer, s terminal.Style, why api.Why) error {
	out := whyText{style: s, names: why.Names}
	if why.More {
		out.line("", s.Dim("there are older events that match: narrow the search, or raise --limit"), "\n")
	}
	for _, story := range slices.Backward(why.Stories) {
		out.story("", &story)
		out.line("")
	}
	told := out.Len()
	for _, missing := range why.Missing {
		out.line("", s.Yellow("incomplete: "), terminal.Visible(missing))
	}
	for _, finding := range why.Findings {
		if !strings.Contains(why.Verdict.Message, finding.Message) {
			out.line("", s.Yellow("possibly: "), terminal.Visible(finding.Message))
			out.hint("", finding.Hint)
		}
	}
	if out.Len() > told || len(why.Stories) == 0 || why.Stories[0].Verdict != why.Verdict {
		out.verdict("", "verdict: ", why.Verdict)
	}
	_, err := io.WriteString(w, strings.TrimRight(out.String(), "\n")+"\n")
	return err
}

// whyText collects the output. It takes only painted text, since users choose names and errors may quote them.
type whyText struct {
	strings.Builder
	style terminal.Style
	names map[string]string
}

func (t *whyText) line(indent string, parts ...terminal.Painted) {
	t.WriteString(indent)
	for _, part := range parts {
		t.WriteString(string(part))
	}
	t.WriteByte('\n')
}

func (t *whyText) story(indent string, s *api.Story) {
	t.line(indent, t.style.Bold(t.heading(s)))
	indent += "  "
	if s.Text != "" {
		t.line(indent, terminal.Visible(fmt.Sprintf("%q", s.Text)))
	}
	for _, step := range s.Steps {
		if step.Outcome == "no_handler" { // the verdict says it
			continue
		}
		message := terminal.Visible(step.Message)
		if step.Failed {
			message = t.style.Red(step.Message)
		}
		after := terminal.DurationText(time.Duration(max(step.AtMS-s.AtMS, 0)) * time.Millisecond)
		t.line(indent, t.style.Dim(fmt.Sprintf("%9s  ", "+"+after)), message)
	}
	for i := range s.Followed {
		t.story(indent, &s.Followed[i])
	}
	t.verdict(indent, "=> ", s.Verdict)
}

func (t *whyText) heading(s *api.Story) string {
	parts := []string{time.UnixMilli(s.AtMS).Local().Format(time.DateTime), s.Type}
	add := func(format, text string) {
		if text != "" {
			parts = append(parts, fmt.Sprintf(format, text))
		}
	}
	add("%s", s.Name)
	add("by %s", cmp.Or(t.names[s.User], s.User))
	if name := t.names[s.Channel]; name != "" {
		add("in #%s", name)
	} else {
		add("in channel %s", s.Channel)
	}
	add("of guild %s", cmp.Or(t.names[s.Guild], s.Guild))
	if s.Pos != 0 {
		add("(event %s)", s.Ref)
	}
	return strings.Join(parts, " ")
}

func (t *whyText) verdict(indent string, label terminal.Painted, v api.Verdict) {
	message := t.style.Bold(v.Message)
	switch v.Level {
	case "ok":
		message = t.style.Green(v.Message)
	case "error":
		message = t.style.Red(v.Message)
	}
	t.line(indent, label, message)
	t.hint(indent, v.Hint)
}

func (t *whyText) hint(indent, hint string) {
	if hint != "" {
		t.line(indent, t.style.Dim("   hint: "+hint))
	}
}
