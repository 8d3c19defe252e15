package consumer

import "testing"

func TestAStoryHasNoOutputOfOtherEvents(t *testing.T) {
	const pointer = " (`botnode worker status` and the log have its last output)"
	for why, want := range map[string]string{
		"exit status 3: db down | Unknown interaction": "exit status 3" + pointer,
		"signal: aborted (core dumped): Error: x":      "signal: aborted (core dumped)" + pointer,
		"signal: killed": "signal: killed",
		whyRemoved:       whyRemoved,
	} {
		if got := withoutOutput(why); got != want {
			t.Errorf("%q: %q", why, got)
		}
	}
}
