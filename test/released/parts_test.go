package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// TestReleasedPartsOpen: each part of a released directory still awaits exactly the events that it hadn't finished,
// those of the snapshot and those of the log.
func TestReleasedPartsOpen(t *testing.T) {
	want := map[string][]string{
		"0-1": {"!hang before 1", "!hang after 1"},
		"2-3": {"!hang before 2", "!hang before 3", "!hang after 2", "!hang after 3"},
	}
	eachDirectory(t, "parts", func(t *testing.T, n joe, folder string) {
		holdsRanges(t, n, folder)
		n.partsAwait(t, want)
	})
}

// TestReleasedPartsAreRestored: a restore runs no old events, so the three that the parts hadn't finished are lost.
func TestReleasedPartsAreRestored(t *testing.T) {
	eachBackup(t, "parts", func(t *testing.T, n joe, folder string) {
		holdsRanges(t, n, folder)
		n.partsHaveLost(t, 3)
	})
}

func holdsRanges(t *testing.T, n joe, folder string) {
	t.Helper()
	holdsParts(t, n, folder, "2/4", fsm.FromSetting)
	n.hasVariables(t, 1, "PORT=808{part}")
}

func (n joe) partsAwait(t *testing.T, want map[string][]string) {
	t.Helper()
	if got := n.awaitedByParts(t); !reflect.DeepEqual(got, want) {
		t.Errorf("the parts await %q, want %q", got, want)
	}
}

func (n joe) partsHaveLost(t *testing.T, want uint64) {
	t.Helper()
	var lost uint64
	n.View(func(s *fsm.State) {
		s.Bot("default").WorkerConsumers(func(c *fsm.Consumer) { lost += c.Lost })
	})
	if awaited := n.awaitedByParts(t); lost != want || len(awaited) > 0 {
		t.Errorf("the parts have lost %d events, and await %q; want %d and none", lost, awaited, want)
	}
}

// releaseOf returns the commit of a folder inside a release's folder.
func releaseOf(folder string) string { return filepath.Base(filepath.Dir(folder)) }

// holdsParts compares the parts with those that the released program has listed in its status.
func holdsParts(t *testing.T, n joe, folder, setting string, source fsm.PartSource) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder, "parts.json"))
	must(t, err)
	var listed, want, got []api.WorkerPart
	must(t, json.Unmarshal(text, &listed))
	for _, p := range listed { // the other fields describe processes, which have ended
		want = append(want, api.WorkerPart{
			Name: p.Name, Shards: p.Shards, TotalShards: p.TotalShards, Version: p.Version, Started: p.Started,
		})
	}
	n.View(func(s *fsm.State) {
		b := s.Bot("default")
		if b.Config.WorkerParts != setting || b.Releases.Current != 1 {
			t.Errorf("worker_parts is %q, and the release %d; want %s and 1",
				b.Config.WorkerParts, b.Releases.Current, setting)
		}
		b.WorkerConsumers(func(c *fsm.Consumer) {
			if c.Source == source {
				got = append(got, api.WorkerPart{
					Name: c.Shards.String(), Shards: slices.Clone(c.Shards.IDs), TotalShards: c.Shards.Total,
					Version: c.Version, Started: c.Started,
				})
			}
		})
	})
	if len(got) != 2 || !reflect.DeepEqual(got, want) {
		t.Errorf("the parts are\n%+v, want\n%+v", got, want)
	}
}

// awaitedByParts returns the messages that each part has yet to finish, by the part's name.
func (n joe) awaitedByParts(t *testing.T) map[string][]string {
	t.Helper()
	awaited := map[string][]string{}
	n.View(func(s *fsm.State) {
		b := s.Bot("default")
		b.WorkerConsumers(func(c *fsm.Consumer) {
			for e := range b.RetainedFrom(c.Watermark() + 1) {
				if !c.IsPart() || !c.Shards.HasGuild(e.Guild) || c.Finished(e.Pos) {
					continue
				}
				var message struct{ Content string }
				if err := json.Unmarshal(e.Raw, &message); err != nil {
					t.Error(err)
				}
				if message.Content != "" { // the node's new session has events too
					awaited[c.Shards.String()] = append(awaited[c.Shards.String()], message.Content)
				}
			}
		})
	})
	return awaited
}
