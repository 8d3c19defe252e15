package cli

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/story"
)

// maxStoryAge is the 30 days for which Discord lets a bot keep message content.
const maxStoryAge = 30 * 24 * time.Hour

// storyLimits reads the flags that limit the node's stories: its records of what became of each event, which `botnode
// why` shows.
func storyLimits(fs *pflag.FlagSet) (l *story.Limits, err error) {
	l = &story.Limits{Bytes: size(fs, "stories-size"), Text: boolFlag(fs, "stories-text")}
	sizeInRange := l.Bytes >= 1<<20 && l.Bytes <= maxCount<<20
	if l.Bytes != 0 && !sizeInRange {
		return nil, usagef("--stories-size must be between 1 and %d MiB, "+
			"or 0 to keep no `botnode why` records", maxCount)
	}
	if l.Keep, err = storyTime(fs, "stories-keep"); err != nil {
		return nil, err
	}
	l.KeepSeen, err = storyTime(fs, "stories-keep-seen")
	return l, err
}

func storyTime(fs *pflag.FlagSet, flag string) (time.Duration, error) {
	d, err := time.ParseDuration(text(fs, flag))
	inRange := d >= time.Minute && d <= maxStoryAge
	allowed := d == 0 || inRange
	if err != nil || !allowed {
		return 0, usagef("--%s must be between 1m and 30d, or 0 to keep none", flag)
	}
	return d, nil
}
