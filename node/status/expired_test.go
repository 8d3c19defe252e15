package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestOnlyLastingExpiriesAreAProblem(t *testing.T) {
	for name, tt := range map[string]struct {
		seconds []int
		want    int
	}{
		"none":                 {nil, 0},
		"the end of an outage": {[]int{55, 56, 57}, 0},
		"two outages":          {[]int{20, 57}, 0},
		"again and again":      {[]int{40, 50, 57}, 6},
		"that is over":         {[]int{20, 30, 40}, 0},
	} {
		bySecond := make([]uint32, activitySeconds)
		for _, second := range tt.seconds {
			bySecond[second] = 2
		}
		if got := lastingExpiries(bySecond); got != tt.want {
			t.Errorf("%s: %d, want %d", name, got, tt.want)
		}
	}
}

func TestExpiredCommandsNameTheSlowPart(t *testing.T) {
	for want, tt := range map[string]struct {
		commitMS, writeMS int64
		worker            *api.Worker
	}{
		"the handlers are too slow":                {commitMS: 20, writeMS: 10},
		"the worker is too slow":                   {commitMS: 20, worker: &api.Worker{}},
		"2s, and a write to the disk of node mike": {commitMS: 2000, writeMS: 600},
		"2s, although the disks are quick":         {commitMS: 2000, writeMS: 10},
	} {
		f := finder{Facts: Facts{Reports: map[string]Report{
			"joe":  {CommitMS: tt.commitMS, Expired: map[string]int{"default": 7}},
			"mike": {WriteMS: tt.writeMS},
		}}}
		f.expiredCommands(&api.Bot{Name: "default", Worker: tt.worker})
		if len(f.out) != 1 || !strings.Contains(f.out[0].Message, want) {
			t.Errorf("got %v, want %q", f.out, want)
		}
	}
}
