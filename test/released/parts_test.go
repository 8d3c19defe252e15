package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/fsm"
)

// partsFolders returns the folders that write-parts has written.
func partsFolders(t *testing.T) []string {
	t.Helper()
	all, err := filepath.Glob("testdata/*/parts")
	if err != nil || len(all) == 0 {
		t.Fatalf("no release has parts: %v", err)
	}
	return all
}

// TestReleasedPartsOpen: each part of a released directory still awaits exactly the events that it hadn't finished,
// those of the snapshot and those of the log.
func TestReleasedPartsOpen(t *testing.T) {
	want := map[string][]string{
		"0-1": {"!hang before 1", "!hang after 1"},
		"2-3": {"!hang before 2", "!hang before 3", "!hang after 2", "!hang after 3"},
	}
	for _, folder := range partsFolders(t) {
		for _, kind := range store.Kinds {
			atItsTime(t, releaseOf(folder)+"/"+string(kind), folder, func(t *testing.T) {
				n, _ := start(t, unpack(t, folder), kind)
				holdsParts(t, n, folder)
				if got := n.awaitedByParts(t); !reflect.DeepEqual(got, want) {
					t.Errorf("the parts await %q, want %q", got, want)
				}
			})
		}
	}
}

// TestReleasedPartsAreRestored: a restore runs no old events, so the three that the parts hadn't finished are lost.
func TestReleasedPartsAreRestored(t *testing.T) {
	for _, folder := range partsFolders(t) {
		atItsTime(t, releaseOf(folder), folder, func(t *testing.T) {
			n := restore(t, folder)
			holdsParts(t, n, folder)
			var lost uint64
			n.View(func(s *fsm.State) {
				s.Bot("default").WorkerConsumers(func(c *fsm.Consumer) { lost += c.Lost })
			})
			if awaited := n.awaitedByParts(t); lost != 3 || len(awaited) > 0 {
				t.Errorf("the parts have lost %d events, and await %q; want 3 and none", lost, awaited)
			}
		})
	}
}

// releaseOf returns the commit of a folder inside a release's folder.
func releaseOf(folder string) string { return filepath.Base(filepath.Dir(folder)) }

// holdsParts compares the parts with those that the released program has listed in its status.
func holdsParts(t *testing.T, n joe, folder string) {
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
		if b.Config.WorkerParts != "2/4" || b.Releases.Current != 1 {
			t.Errorf("worker_parts is %q, and the release %d; want 2/4 and 1", b.Config.WorkerParts, b.Releases.Current)
		}
		b.WorkerConsumers(func(c *fsm.Consumer) {
			if c.Source == fsm.FromSetting {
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
	n.hasVariables(t, 1, "PORT=808{part}")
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
