package node_test

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/bundle"
	"github.com/botnode/botnode/internal/diagnostics/logtail"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/forget"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/test/datadir"
)

// quoter fails at messages that say so, with an error that quotes them.
type quoter struct{}

func (quoter) Handle(_ context.Context, d shard.Delivery) shard.Outcome {
	if text := string(origin.Of(d.Entry.Type, d.Entry.Raw).Content); strings.Contains(text, "fails") {
		return shard.Outcome{Err: errors.New("can't parse " + text)}
	}
	return shard.Outcome{}
}

func (quoter) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{Attempts: 1} }

// archive is a lab on disk whose bot keeps all that it can of messages.
type archive struct {
	*lab.Lab
	t   *testing.T
	ctx context.Context
	dir string
}

func newArchive(t *testing.T, nodes int) *archive {
	t.Helper()
	a, tails := &archive{t: t, dir: simtest.Dir(t)}, make(map[string]*logtail.Tail)
	for i := range nodes {
		tails[name(i)] = logtail.New(1 << 20)
	}
	a.Lab, a.ctx = labtest.Settled(t, lab.Options{
		Dir:     a.dir,
		Discord: sim.Options{Latency: -1, Guilds: 1, Members: 5, GlobalLimit: -1, NoRouteLimits: true},
		Program: func(string) node.Program {
			return node.Program{
				Intents: discord.IntentsDefault | discord.IntentMessageContent, Handlers: quoter{},
				Caches: map[string]fsm.CachePolicy{"messages": {Mode: "on"}},
				Interests: []fsm.Interest{
					{Type: discord.EventMessageCreate, Handlers: []string{"quote"}},
					{Type: discord.EventMessageDelete, Handlers: []string{"quote"}},
				},
			}
		},
		Logger: func(id string) *zap.Logger {
			lines := zapcore.NewJSONEncoder(zap.NewProductionEncoderConfig())
			return zap.New(zapcore.NewCore(lines, tails[id], zap.WarnLevel))
		},
		Tune: func(id string, o *node.Options) {
			o.Stories = new(story.DefaultLimits())
			o.Stories.Text = true
			o.ForgetLog = tails[id].Clear
			o.Inspect = func(context.Context, time.Duration) ([]bundle.File, []string) {
				return []bundle.File{{Name: "log.txt", Data: tails[id].Text()}}, nil
			}
		},
	}, labtest.Names(nodes)...)
	a.await("node1", "the newest rules", func(s *fsm.State) bool { return s.Rules == fsm.KnownRules })
	return a
}

func (a *archive) await(id, what string, ok func(*fsm.State) bool) {
	a.t.Helper()
	if err := a.Node(id).Await(a.ctx, ok); err != nil {
		a.t.Fatalf("never at %s: %s", id, what)
	}
}

// say has a user write a message, and waits until it is handled.
func (a *archive) say(m sim.Say) *sim.Said {
	a.t.Helper()
	said, err := a.Discord().Say(m)
	must(a.t, err)
	must(a.t, a.WaitSettled(a.ctx))
	return said
}

// served returns what a node tells, by source.
func (a *archive) served(id string) map[string][]byte {
	a.t.Helper()
	n, client := a.Node(id), apiOf(a.t, a.Node(id))
	out := make(map[string][]byte)
	keep := func(source string, v any, err error) {
		text, bad := json.Marshal(v)
		must(a.t, errors.Join(err, bad))
		out[source] = append(out[source], text...)
	}
	_, err := client.StreamEvents(a.ctx, api.EventsQuery{}, func(e api.Event) error {
		keep("events", e, nil)
		return nil
	}, func(api.Gap) error { return nil })
	keep("events", nil, err)
	letters, err := client.DeadLetters(a.ctx)
	keep("dead letters", letters, err)
	overview, err := n.Overview(a.ctx)
	keep("overview", overview, err)
	found, err := n.Stories().Search(a.ctx, story.Query{Bot: "default", Limit: story.MaxLimit})
	keep("stories", found.Records, err)
	why, err := client.Why(a.ctx, api.WhyQuery{Guild: discord.Snowflake(a.Discord().GuildIDs()[0])})
	keep("why", why, err)
	n.View(func(s *fsm.State) {
		for _, message := range s.Bot("default").Cache().All(cache.Messages, cache.Ref{}) {
			out["cache"] = append(out["cache"], message...)
		}
	})
	var backup, debug bytes.Buffer
	_, err = client.SaveSnapshot(a.ctx, &backup)
	must(a.t, errors.Join(err, n.DebugBundle(a.ctx, &debug, 0)))
	payload, err := backupfile.NewReader(&backup, nil)
	must(a.t, err)
	out["backup"], out["bundle"] = datadir.Unpack(a.t, payload), unzip(a.t, debug.Bytes())
	return out
}

func unzip(t *testing.T, file []byte) []byte {
	t.Helper()
	z, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	must(t, err)
	var all bytes.Buffer
	for _, f := range z.File {
		r, err := f.Open()
		must(t, err)
		_, err = all.ReadFrom(r)
		must(t, errors.Join(err, r.Close()))
	}
	return all.Bytes()
}

// kept returns all entries and snapshots of a stopped node, decrypted and unpacked.
func (a *archive) kept(id string) map[string][]byte {
	a.t.Helper()
	return map[string][]byte{"disk": datadir.Plain(a.t, filepath.Join(a.dir, id))}
}

// expect checks in which sources a text is: in those that are named, and if none is, in none.
func (a *archive) expect(id string, sources map[string][]byte, text string, in ...string) {
	a.t.Helper()
	for source, data := range sources {
		has := bytes.Contains(data, []byte(text))
		if has && len(in) == 0 || !has && slices.Contains(in, source) {
			a.t.Errorf("%s: %q is in its %s: %v", id, text, source, has)
		}
	}
}

// TestForgetAUser: nothing that the user wrote is served or kept afterwards, also by a node that was down.
func TestForgetAUser(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		a := newArchive(t, 3)
		members := a.Discord().Members(a.Discord().GuildIDs()[0])
		ann, bob := members[0], members[1]
		first := a.say(sim.Say{User: ann, Content: "ann-wrote this"})
		a.say(sim.Say{User: bob, Content: "bob-wrote a reply", ReplyTo: first.ID})
		a.say(sim.Say{User: ann, Content: "ann-wrote what fails"})
		a.say(sim.Say{User: ann, Content: "ann-wrote in private", DM: true})
		deleted := a.say(sim.Say{User: ann, Content: "ann-wrote and deleted"})
		must(t, a.Discord().DeleteMessage(deleted.Channel, deleted.ID))
		must(t, a.WaitSettled(a.ctx))
		three := a.Node("node3")
		must(t, three.Sync(a.ctx))
		must(t, three.TakeSnapshot(a.ctx))
		for user, text := range map[sim.ID]string{ann: "ann-wrote", bob: "bob-wrote"} { // node3 may own no shard
			three.Recorder().Record(&story.Record{Event: story.Event{
				Bot: "default", Seq: int64(user), At: time.Now(), User: discord.Snowflake(user), Text: text,
			}})
		}
		wait.Until(t, "all eight sources have the text", func() bool {
			before := a.served("node3")
			maps.DeleteFunc(before, func(_ string, data []byte) bool {
				return !bytes.Contains(data, []byte("ann-wrote"))
			})
			return len(before) == 8
		})
		must(t, a.Stop(a.ctx, "node3"))
		a.expect("node3", a.kept("node3"), "ann-wrote", "disk")
		must(t, a.WaitSettled(a.ctx))

		res, err := apiOf(t, a.Node("node1")).Forget(a.ctx, api.ForgetRequest{User: discord.Snowflake(ann)})
		if err != nil || res.Nodes[1].State != api.ForgetDone || res.Nodes[2].State != api.ForgetDown {
			t.Fatalf("%+v, %v", res, err)
		}
		var kinds []string
		for _, r := range res.Remains {
			kinds = append(kinds, r.Kind)
		}
		if want := []string{"nodes", "quotes", "backups", "logs"}; !slices.Equal(kinds, want) || res.Members != 1 {
			t.Errorf("what remains: %+v", res.Remains)
		}
		must(t, a.Restart(a.ctx, "node3"))
		for _, id := range a.Nodes() {
			a.await(id, "the id is forgotten", func(s *fsm.State) bool {
				named := slices.ContainsFunc(s.Erasures(), func(x fsm.Erasure) bool { return x.User != 0 })
				return s.LastErasure() > 0 && !named
			})
		}
		for _, id := range a.Nodes() {
			after := a.served(id)
			a.expect(id, after, "ann-wrote")
			a.expect(id, after, "bob-wrote", "events", "cache", "backup")
		}
		a.expect("node3", a.served("node3"), "bob-wrote", "stories")
		wait.Until(t, "equal digests at one index", a.sameState)
		must(t, a.Close())
		for _, id := range a.Nodes() {
			kept := a.kept(id)
			a.expect(id, kept, "ann-wrote")
			a.expect(id, kept, "bob-wrote", "disk")
		}
	})
}

// sameState reports whether all nodes are at one index. They must have one digest then.
func (a *archive) sameState() bool {
	indexes, digests := make(map[uint64]bool), make(map[fsm.Digest]bool)
	for _, id := range a.Nodes() {
		indexes[a.Node(id).View(func(s *fsm.State) { digests[s.Digest()] = true })] = true
	}
	if len(indexes) == 1 && len(digests) > 1 {
		a.t.Errorf("digests at one index: %v", digests)
	}
	return len(indexes) == 1
}

// TestOldEventsExpire: in a quiet cluster, first from the state and then from the disk.
func TestOldEventsExpire(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const day = 24 * time.Hour
		a := newArchive(t, 1)
		a.say(sim.Say{Content: "old-text"})
		a.say(sim.Say{Content: "it fails"})
		logged, logs := observer.New(zap.WarnLevel)
		n := a.Node("node1")
		// expire runs a survey at a later time, and returns how many scans there have been in all.
		expire := func(later time.Duration, sure bool) (scans uint64) {
			e := forget.Eraser{ID: "node1", State: n.Replica, Log: zap.New(logged)}
			e.Reached = func() (time.Time, bool) { return time.Now().Add(later), sure }
			e.Expire(a.ctx)
			must(t, n.Sync(a.ctx))
			a.await("node1", "the scan's end", func(s *fsm.State) bool {
				scans = s.Bot("default").ScansEnded
				return !s.Bot("default").Expiring()
			})
			return scans
		}
		if expire(27*day, true) != 0 || expire(365*day, false) != 0 {
			t.Fatal("an expiry before anything is due, or by a clock that has just jumped")
		}
		a.expect("node1", a.served("node1"), "old-text", "events", "cache", "backup")
		if scans := expire(28*day+time.Minute, true); scans == 0 || expire(29*day, true) != scans {
			t.Errorf("%d scans when events are due, or another once nothing is left", scans)
		}
		after := a.served("node1")
		delete(after, "stories") // they have their own bound
		delete(after, "why")
		a.expect("node1", after, "old-text")
		lines := logs.FilterField(zap.String("code", "dead_letters_expired")).FilterField(zap.Int("count", 1))
		if bytes.Contains(after["dead letters"], []byte("fails")) || lines.Len() == 0 {
			t.Errorf("dead letters: %s; log: %v", after["dead letters"], logs.All())
		}

		must(t, a.Stop(a.ctx, "node1"))
		a.expect("node1", a.kept("node1"), "old-text", "disk")
		mark, yesterday := filepath.Join(a.dir, "node1", forget.PurgedFile), time.Now().Add(-day)
		must(t, os.Chtimes(mark, yesterday, yesterday))
		must(t, a.Restart(a.ctx, "node1"))
		wait.Until(t, "a purge", func() bool {
			info, err := os.Stat(mark)
			return err == nil && time.Since(info.ModTime()) < day/2
		})
		must(t, a.Stop(a.ctx, "node1"))
		a.expect("node1", a.kept("node1"), "old-text")
	})
}

// TestForgetWhileHeld: an operator forgets again after a restore, before the bots run.
func TestForgetWhileHeld(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := labtest.New(t, lab.Options{Tune: func(_ string, o *node.Options) { o.HoldBots = true }}, "joe")
		n := l.Node("joe")
		must(t, n.Await(ctx, func(s *fsm.State) bool { return s.BotsHeld != "" && s.BotCount() > 0 }))
		client := apiOf(t, n)
		if _, err := client.Forget(ctx, api.ForgetRequest{User: 1, Guild: 2}); !errors.Is(err, errs.ErrBadRequest) {
			t.Errorf("both a user and a guild: %v", err)
		}
		wait.Until(t, "the node is done", func() bool {
			res, err := client.Forget(ctx, api.ForgetRequest{Guild: 2})
			return err == nil && res.Nodes[0].State == api.ForgetDone
		})
	})
}

func TestBackupHasNoFinishedEvent(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		a := newArchive(t, 1)
		said := a.say(sim.Say{Content: "finished-text"})
		must(t, a.Discord().DeleteMessage(said.Channel, said.ID)) // so the cache doesn't have it
		must(t, a.WaitSettled(a.ctx))
		for range 2 { // the node itself keeps the event
			served := a.served("node1")
			text := []byte("finished-text")
			if !bytes.Contains(served["events"], text) || bytes.Contains(served["backup"], text) {
				t.Error("the event has to be in the journal, and not in a backup")
			}
		}
	})
}
