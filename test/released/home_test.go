package released

import (
	"reflect"
	"slices"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// TestReleasedHomeOpens: the directory has all that write-home has stored.
func TestReleasedHomeOpens(t *testing.T) {
	eachDirectory(t, "home", func(t *testing.T, n joe, folder string) {
		holdsHomeSettings(t, n, folder)
		n.View(func(s *fsm.State) {
			b := s.Bot("default")
			if port := b.Home.Port; port.Number != 17402 || port.Node != "joe" {
				t.Errorf("the port is %+v, want 17402 at joe", port)
			}
			if failed := b.FailedMoves(); len(failed) != 1 || failed[0].Node.ID != "mike" || failed[0].Why == "" {
				t.Errorf("the failed moves are %+v, want one to mike, with its reason", failed)
			}
		})
	})
}

// TestReleasedHomeIsRestored: the backup has the home and the other settings.
func TestReleasedHomeIsRestored(t *testing.T) {
	eachBackup(t, "home", holdsHomeSettings)
}

func holdsHomeSettings(t *testing.T, n joe, folder string) {
	t.Helper()
	n.View(func(s *fsm.State) {
		b := s.Bot("default")
		c := b.Config
		if c.Placement != "prefer:mike" || !c.Failback || c.FollowsWorker() {
			t.Errorf("placement %q, failback %v, follow_worker %v; want prefer:mike, true and false",
				c.Placement, c.Failback, c.FollowsWorker())
		}
		want := map[string]string{"worker_replay": "all", "worker_restart_blocked": "true"}
		if !reflect.DeepEqual(c.WorkerSettings, want) {
			t.Errorf("the worker's settings are %v, want %v", c.WorkerSettings, want)
		}
		hasTheWait := releaseOf(folder) != "e190fe84"
		if got := c.Settings["worker_failover_after"]; hasTheWait && got != "5s" {
			t.Errorf("worker_failover_after is %q, want 5s", got)
		}
		if got := b.Files.LeftOut.Wanted; !slices.Equal(got, []string{"data/cache"}) {
			t.Errorf("%q are left out, want data/cache", got)
		}
	})
}
