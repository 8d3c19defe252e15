package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestAwaitMajority(t *testing.T) {
	for name, tt := range map[string]struct {
		rounds []string // who of two voters is missing; the last round repeats
		needed string
	}{
		"both are there":         {[]string{""}, ""},
		"one comes late":         {[]string{"joe", ""}, ""},
		"both are down":          {[]string{"joe robert"}, "joe robert"},
		"one is slow at first":   {[]string{"joe robert", "joe"}, "joe"},
		"one is slow at the end": {[]string{"joe", "joe robert"}, "joe"},
		"never both at once":     {[]string{"joe", "robert"}, "robert"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := 0
				needed, ok := awaitMajority(t.Context(), func() (int, []string) {
					asked++
					return 2, strings.Fields(tt.rounds[min(asked, len(tt.rounds))-1])
				})
				if got := strings.Join(needed, " "); got != tt.needed || ok != (tt.needed == "") {
					t.Errorf("needed %q, a majority: %v; want %q", got, ok, tt.needed)
				}
			})
		})
	}
}
