package cli

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/story"
)

// maxStoryAge is the 30 days for which Discord lets a bot keep message content.
const maxStoryAge = 30 * 24 * time.Hour

// storyLimits reads the flags that bound the node's stories.
func storyLimits(fs *pflag.FlagSet) (l *story.Limits, err error) {
	l = &story.Limits{Bytes: size(fs, "stories-size"), Text: boolFlag(fs, "stories-text")}
	if l.Bytes != 0 && (l.Bytes < 1<<20 || l.Bytes > maxCount<<20) {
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
	if err != nil || d != 0 && (d < time.Minute || d > maxStoryAge) {
		return 0, usagef("--%s must be between 1m and 30d, or 0 to keep none", flag)
	}
	return d, nil
}
