package input

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/userinput"
)

func TestDescribedDefaultsAreThoseOfTheState(t *testing.T) {
	defaults := KeyDefaults()
	for key, wantMS := range map[string]int64{
		"catch_up_time": fsm.DefaultCatchUpMS, "retain_time": fsm.DefaultRetainMS,
	} {
		first, _, _ := strings.Cut(defaults[key], ",")
		if got, err := userinput.Duration(first); got != time.Duration(wantMS)*time.Millisecond {
			t.Errorf("%s is described as %q: %v", key, defaults[key], err)
		}
	}
	first, _, _ := strings.Cut(defaults["catch_up_bytes"], ",")
	if got, err := userinput.Size(first, 1); got != fsm.DefaultCatchUpBytes {
		t.Errorf("catch_up_bytes is described as %q: %v", first, err)
	}
}
