package inspect

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// logsRange has the flags --since and --until of `botnode logs`.
type logsRange struct {
	since, until timeFlag
	// beforeArg has the flag that stands before each argument, by the argument's index.
	beforeArg map[int]*timeFlag
}

// timeFlag is the value of --since or --until.
type timeFlag struct {
	text  string
	isSet bool
	onSet func()
}

func (f *timeFlag) String() string { return f.text }

// Type implements pflag.Value.
func (*timeFlag) Type() string { return "string" }

// Set implements pflag.Value.
func (f *timeFlag) Set(text string) error {
	f.text = strings.TrimSpace(text)
	f.isSet = true
	f.onSet()
	return nil
}

func (r *logsRange) addFlags(fs *pflag.FlagSet) {
	r.beforeArg = make(map[int]*timeFlag)
	for _, f := range []*timeFlag{&r.since, &r.until} {
		f.onSet = func() { r.beforeArg[fs.NArg()] = f }
	}
	fs.Var(&r.since, "since",
		"all lines from `TIME` on, unless -n limits them: 2h, 14:30, yesterday, 2026-03-01 or '2026-03-01 14:30:05'")
	fs.Var(&r.until, "until", "no lines after `TIME`, which includes all of the day or minute that it names")
}

// takeArgs accepts a time of day after a flag's date, as when both were copied from a line without quotes.
func (r *logsRange) takeArgs(cmd *cobra.Command, args []string) error {
	for i, arg := range args {
		f := r.beforeArg[i]
		if f == nil || !terminal.ClockTime.MatchString(arg) {
			return terminal.Exactly()(cmd, args[i:])
		}
		f.text += " " + arg
	}
	return nil
}

// read puts the times into a query. They are in the zone of now.
func (r *logsRange) read(q *api.LogsQuery, now time.Time) error {
	var since terminal.TypedTime
	var err error
	if r.since.isSet {
		if since, err = readLogTime("--since", r.since.text, now); err != nil {
			return err
		}
		if since.First.After(now) {
			return terminal.Usagef("--since is in the future: on this computer it is %s",
				now.Format(time.DateTime+" MST"))
		}
		if q.Since = since.Age; q.Since == 0 { // an age is left to the nodes' clocks
			q.FromMS = max(since.First.UnixMilli(), 1)
		}
	}
	if !r.until.isSet {
		return nil
	}
	if r.since.isSet && terminal.ClockTime.MatchString(r.until.text) { // the first such time from --since on
		now = since.First.In(now.Location()).AddDate(0, 0, 1).Add(-time.Nanosecond)
	}
	until, err := readLogTime("--until", r.until.text, now)
	if err != nil {
		return err
	}
	if until.Last.Before(since.First) {
		return terminal.Usagef("--until is before --since")
	}
	q.UntilMS = max(until.Last.UnixMilli(), 1)
	return nil
}

// readLogTime is ParseTime, with the words today and yesterday for a date.
func readLogTime(flag, text string, now time.Time) (terminal.TypedTime, error) {
	dates := strings.NewReplacer(
		"today", now.Format(time.DateOnly), "yesterday", now.AddDate(0, 0, -1).Format(time.DateOnly))
	t, ok := terminal.ParseTime(dates.Replace(text), now)
	if !ok {
		return t, errs.WithHint(terminal.Usagef("%s: %q is no time", flag, text),
			"write an age such as 2h or 3d, or a time such as 14:30, yesterday, 2026-03-01 or '2026-03-01 14:30'")
	}
	return t, nil
}
