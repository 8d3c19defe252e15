package start

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

func TestStoryLimits(t *testing.T) {
	for args, want := range map[string]*story.Limits{
		"": new(story.DefaultLimits()),
		"--stories-keep=720h --stories-keep-seen=0 --stories-size=5 --stories-text": {
			Keep: 720 * time.Hour, Bytes: 5 << 20, Text: true,
		},
		"--stories-keep=0 --stories-size=0": {KeepSeen: time.Hour},
		"--stories-keep=721h":               nil,
		"--stories-keep=-1h":                nil,
		"--stories-keep-seen=5s":            nil,
		"--stories-size=2000000":            nil,
	} {
		fs := input.StartFlags()
		must(t, fs.Parse(strings.Fields(args)))
		got, err := storyLimits(fs)
		flag, _, _ := strings.Cut(args, "=")
		refused := err != nil && strings.HasPrefix(err.Error(), flag+" must")
		if refused != (want == nil) || want != nil && (err != nil || *got != *want) {
			t.Errorf("%s: %+v, %v", args, got, err)
		}
	}
}
