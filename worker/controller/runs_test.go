package controller

import "testing"

func TestAStoryHasNoOutputOfOtherEvents(t *testing.T) {
	const pointer = " (for the worker's last output, see `botnode worker status` or the log)"
	for why, want := range map[string]string{
		"exit status 3: db down | Unknown interaction": "exit status 3" + pointer,
		"signal: aborted (core dumped): Error: x":      "signal: aborted (core dumped)" + pointer,
		"signal: killed": "signal: killed",
		"the cluster no longer lists this worker process": "the cluster no longer lists this worker process",
	} {
		if got := withoutOutput(why); got != want {
			t.Errorf("%q: %q", why, got)
		}
	}
}
