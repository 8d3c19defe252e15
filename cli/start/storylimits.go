package start

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// maxStoryAge is the 30 days for which Discord lets a bot keep message content.
const maxStoryAge = 30 * 24 * time.Hour

// storyLimits reads the flags that limit the node's stories: its records of what became of each event, which `botnode
// why` shows.
func storyLimits(fs *pflag.FlagSet) (l *story.Limits, err error) {
	l = &story.Limits{Text: input.BoolFlag(fs, "stories-text")}
	if l.Bytes, err = keptSize(fs, "stories-size", "`botnode why` records"); err != nil {
		return nil, err
	}
	if l.Keep, err = keptTime(fs, "stories-keep"); err != nil {
		return nil, err
	}
	l.KeepSeen, err = keptTime(fs, "stories-keep-seen")
	return l, err
}

// logLimits reads the flags that limit the worker's output that the node keeps for `botnode logs`.
func logLimits(fs *pflag.FlagSet) (l *botlog.Limits, err error) {
	l = new(botlog.Limits)
	if l.Bytes, err = keptSize(fs, "logs-size", "output"); err != nil {
		return nil, err
	}
	l.Keep, err = keptTime(fs, "logs-keep")
	return l, err
}

func keptSize(fs *pflag.FlagSet, flag, what string) (int64, error) {
	bytes := input.Size(fs, flag)
	inRange := bytes >= 1<<20 && bytes <= maxCount<<20
	if bytes != 0 && !inRange {
		return 0, terminal.Usagef("--%s must be between 1 and %d MiB, or 0 to keep no %s", flag, maxCount, what)
	}
	return bytes, nil
}

func keptTime(fs *pflag.FlagSet, flag string) (time.Duration, error) {
	d, err := time.ParseDuration(input.Text(fs, flag))
	inRange := d >= time.Minute && d <= maxStoryAge
	allowed := d == 0 || inRange
	if err != nil || !allowed {
		return 0, terminal.Usagef("--%s must be between 1m and 30d, or 0 to keep none", flag)
	}
	return d, nil
}
