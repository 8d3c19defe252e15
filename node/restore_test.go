package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/trust"
)

// say has a user write and waits until the bot has kept it.
func say(t *testing.T, ctx context.Context, l *lab.Lab, text string) {
	t.Helper()
	_, err := l.Discord().Say(sim.Say{Content: text})
	must(t, err)
	must(t, l.WaitSettled(ctx))
	if got := stored(t, l, "last").Value; !bytes.Contains(got, []byte(text)) {
		t.Errorf("the bot kept %s, want %q", got, text)
	}
}

func stored(t *testing.T, l *lab.Lab, key string) (item fsm.KVItem) {
	t.Helper()
	must(t, l.View(func(b *fsm.Bot) { item, _ = b.KVGet(key) }))
	return item
}

func save(t *testing.T, ctx context.Context, n *node.Node) []byte {
	t.Helper()
	must(t, n.Sync(ctx))
	var b bytes.Buffer
	must(t, n.Admin().Backups.SaveSnapshot(ctx, &b))
	return b.Bytes()
}

// view is what the test compares of a node's state.
type view struct {
	generation uint64
	cluster    string
	digest     string
	nodes      int
	epochs     map[fsm.ShardKey]uint64
}

func look(n *node.Node) view {
	v := view{epochs: map[fsm.ShardKey]uint64{}}
	n.View(func(s *fsm.State) {
		v.generation, v.cluster, v.digest, v.nodes = s.Generation, s.ClusterID, s.Digest().String(), len(s.Nodes())
		if b := s.Bot("default"); b != nil {
			for _, sh := range b.Shards() {
				v.epochs[sh.Key] = sh.Epoch
			}
		}
	})
	return v
}

// agree waits until all nodes have the same state.
func agree(t *testing.T, ctx context.Context, l *lab.Lab) {
	t.Helper()
	wait.Until(t, "the nodes' digests are equal", func() bool {
		digests := map[string]bool{}
		for _, id := range l.Living() {
			must(t, l.Node(id).Sync(ctx))
			digests[look(l.Node(id)).digest] = true
		}
		return len(digests) == 1
	})
}

// TestRestore restores a backup onto the cluster that made it, at a node that
// doesn't lead, while proposals of the old generation go on coming. None of them
// may count: neither in the moment between the restored state and the new
// generation, which there must not be, nor later.
func TestRestore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe", "mike", "robert")
		must(t, l.PutKV(ctx, "a", []byte("1")))
		say(t, ctx, l, "before")
		_, n := labtest.Follower(ctx, t, l)
		file := save(t, ctx, n)
		saved := lastPos(t, l)
		before := look(n)
		must(t, l.PutKV(ctx, "a", []byte("2")))
		must(t, l.PutKV(ctx, "b", []byte("1")))
		say(t, ctx, l, "lost")
		given, shown := stored(t, l, "b").Version, lastPos(t, l)

		// Proposals that take no time would stop the clock.
		all := []int{0, 1, 2}
		l.Net().Break(memnet.Fault{From: all, To: all, Link: memnet.Link{Delay: time.Millisecond}})
		watched := watchIndexes(ctx, l)
		flood, stop := context.WithCancel(ctx)
		var wg sync.WaitGroup
		for from, id := range l.Living() {
			wg.Go(func() {
				for i := 0; flood.Err() == nil; i++ {
					key := fmt.Sprintf("flood/%d", from)
					cmd := fsm.Encode(before.generation, &fsm.KVWrite{Bot: "default",
						ID: uint64(from)<<32 + uint64(i) + 1, Change: fsm.KVChange{Key: key, Value: []byte("x")}})
					once, cancel := context.WithTimeout(flood, time.Second)
					_, _ = l.Node(id).ProposeRaw(once, cmd) // some are refused, some are lost
					cancel()
				}
			})
		}
		res, err := restore(ctx, n, file, api.RestoreOptions{ClusterID: before.cluster})
		must(t, err)
		must(t, l.WaitSettled(ctx))
		stop()
		wg.Wait()
		for _, bad := range watched() {
			t.Error(bad)
		}

		if got := look(n); res.Generation != before.generation+1 || got.generation != res.Generation ||
			got.cluster != before.cluster || got.nodes != 3 {
			t.Errorf("%+v, result %+v, want generation %d", got, res, before.generation+1)
		}
		if a, b := stored(t, l, "a").Value, stored(t, l, "b").Value; string(a) != "1" || b != nil {
			t.Errorf("a=%q b=%q, want what the file has", a, b)
		}
		must(t, l.View(func(b *fsm.Bot) {
			for key := range b.KVScan("flood/", "") {
				t.Errorf("%s was written by a proposal of the old generation", key)
			}
		}))
		late, err := n.ProposeRaw(ctx, fsm.Encode(before.generation,
			&fsm.KVWrite{Bot: "default", ID: 1, Change: fsm.KVChange{Key: "late", Value: []byte("x")}}))
		if err != nil || late.Code != fsm.StaleGeneration || stored(t, l, "late").Value != nil {
			t.Errorf("a late proposal of the old generation: %+v, %v", late, err)
		}
		for _, id := range l.Living() {
			if !l.Node(id).Registered() {
				t.Errorf("%s has not registered again", id)
			}
		}
		say(t, ctx, l, "after")
		agree(t, ctx, l)
		must(t, l.View(func(b *fsm.Bot) { // nobody who knows a number from before meets it again
			for e := range b.RetainedFrom(saved + 1) {
				if e.Pos <= shown {
					t.Errorf("position %d was shown before the restore, and is %s now", e.Pos, e.Type)
				}
			}
		}))
		must(t, l.PutKV(ctx, "c", []byte("1")))
		if v := stored(t, l, "c").Version; v <= given {
			t.Errorf("version %d was given before the restore, %d after it", given, v)
		}

		// What raft holds of the restore survives its nodes, and their snapshots.
		for _, id := range l.Living() {
			l.Kill(id)
		}
		for _, id := range l.Nodes() {
			must(t, l.Restart(ctx, id))
		}
		must(t, l.WaitSettled(ctx))
		say(t, ctx, l, "after a restart")
		if got := look(l.Node("joe")); got.generation != res.Generation {
			t.Errorf("generation %d after a restart, want %d", got.generation, res.Generation)
		}
		agree(t, ctx, l)
	})
}

// TestRestoreOntoAnotherCluster: the state takes the id and the members of the
// cluster that it comes to, and a generation above both.
func TestRestoreOntoAnotherCluster(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		old, ctx := cluster(t, "joe", "mike")
		must(t, old.PutKV(ctx, "a", []byte("1")))
		for range 2 { // two generations in the old cluster, and a long log
			file := save(t, ctx, old.Node("joe"))
			_, err := restore(ctx, old.Node("joe"), file, api.RestoreOptions{})
			must(t, err)
			must(t, old.WaitSettled(ctx))
		}
		for i := range 100 {
			must(t, old.PutKV(ctx, fmt.Sprint("k", i), []byte("v")))
		}
		file := save(t, ctx, old.Node("joe"))

		l, ctx := cluster(t, "anna", "bert", "carl")
		fresh := look(l.Node("anna"))
		res, err := restore(ctx, l.Node("anna"), file, api.RestoreOptions{})
		must(t, err)
		must(t, l.WaitSettled(ctx))
		if got := look(l.Node("bert")); got.cluster != fresh.cluster || got.nodes != 3 || got.generation != 4 ||
			res.Generation != 4 {
			t.Errorf("%+v, want cluster %s, 3 nodes, generation 4; %+v", got, fresh.cluster, res)
		}
		if a := stored(t, l, "a").Value; string(a) != "1" {
			t.Errorf("a=%q", a)
		}
		say(t, ctx, l, "hello")
		agree(t, ctx, l)
	})
}

// TestRestoreRefuses: what can't be restored changes nothing.
func TestRestoreRefuses(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe")
		n := l.Node("joe")
		file := save(t, ctx, n)
		bad := bytes.Clone(file)
		bad[len(bad)/2] ^= 1
		before := look(n)
		for what, c := range map[string]struct {
			file []byte
			o    api.RestoreOptions
			want error
		}{
			"a flipped bit":   {bad, api.RestoreOptions{}, errs.ErrBadRequest},
			"half a file":     {file[:len(file)/2], api.RestoreOptions{}, errs.ErrBadRequest},
			"another file":    {[]byte("hello"), api.RestoreOptions{}, errs.ErrBadRequest},
			"another cluster": {file, api.RestoreOptions{ClusterID: "nope"}, errs.ErrRefused},
		} {
			if _, err := restore(ctx, n, c.file, c.o); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", what, err, c.want)
			}
		}
		if got := look(n); got.generation != before.generation {
			t.Errorf("generation %d", got.generation)
		}
	})
}

// TestRestoreKeepsSessions: nobody identifies.
func TestRestoreKeepsSessions(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe", "mike", "robert")
		file := save(t, ctx, l.Node("mike"))
		say(t, ctx, l, "one")
		_, err := restore(ctx, l.Node("mike"), file, api.RestoreOptions{KeepSessions: true})
		must(t, err)
		must(t, l.WaitSettled(ctx))
		say(t, ctx, l, "two")
		if s := l.Discord().Ledger().Summary(); s.Identifies != 2 {
			t.Errorf("%d IDENTIFYs for 2 shards", s.Identifies)
		}
		agree(t, ctx, l)
	})
}

// TestBackupsBySchedule: whoever leads saves, each name is a whole backup, and
// nothing is removed but what is too much of the cluster's own.
func TestBackupsBySchedule(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := simtest.Dir(t)
		l, ctx := tuned(t, "", func(id string, o *node.Options) {
			o.Backup = backup.Schedule{Dir: filepath.Join(dir, id), Every: time.Second, Keep: 2}
		}, "joe", "mike", "robert")
		own := func(id string) (files []string) {
			all, err := filepath.Glob(filepath.Join(dir, id, "botnode-"+l.Node(l.Living()[0]).ClusterID()+"-*.backup"))
			must(t, err)
			return all
		}
		leader, err := l.WaitLeader(ctx)
		must(t, err)
		wait.Until(t, "a backup", func() bool { return len(own(leader)) > 0 })
		first := own(leader)[0]
		cluster := l.Node(leader).ClusterID()
		foreign := []string{"notes.backup", "botnode-other-1-20200101T000000Z.backup",
			"botnode-" + cluster + "-before-the-upgrade.backup"}
		for _, name := range append(foreign, "botnode-"+cluster+"-1-20200101T000000Z.backup",
			"botnode-"+cluster+"-2-20200102T000000Z.backup") {
			must(t, os.WriteFile(filepath.Join(dir, leader, name), []byte("x"), 0o600))
		}
		wait.Until(t, "the first is too much", func() bool {
			_, err := os.Stat(first)
			return errors.Is(err, os.ErrNotExist)
		})
		// The index of the newest may be the same: nothing has to happen between two.
		wait.Until(t, "two are left", func() bool { return len(own(leader)) == 2+1 }) // and the one by hand
		for _, name := range foreign {
			if _, err := os.Stat(filepath.Join(dir, leader, name)); err != nil {
				t.Errorf("%s is gone: %v", name, err)
			}
		}
		for _, path := range own(leader) {
			if strings.Contains(path, "before-the-upgrade") {
				continue
			}
			f, err := os.Open(path)
			must(t, err)
			if b, err := backup.Read(f, nil); err != nil || b.Header.Cluster != cluster || b.Header.Counts.Shards != 2 {
				t.Errorf("%s: %v", path, err)
			}
			must(t, f.Close())
		}
		l.Kill(leader)
		next, err := l.WaitLeader(ctx)
		must(t, err)
		wait.Until(t, "a backup by the next leader", func() bool { return len(own(next)) > 0 })
	})
}

// TestEncryptedBackups are restored by the cluster that made them, and by another
// one once they were opened with the backup key.
func TestEncryptedBackups(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		secure := func(_ string, o *node.Options) { o.ClusterTLS = true }
		a, ctx := tuned(t, "", secure, "joe")
		b, _ := tuned(t, "", secure, "mike")
		must(t, a.PutKV(ctx, "looked-for", []byte("1")))
		file := save(t, ctx, a.Node("joe"))
		if bytes.Contains(file, []byte("BNSNAP")) || !bytes.Contains(file, []byte("epoch 1")) {
			t.Error("the backup is in clear, or doesn't say that it isn't")
		}
		_, err := restore(ctx, b.Node("mike"), file, api.RestoreOptions{})
		if !errors.Is(err, errs.ErrRefused) || !strings.Contains(errs.Hint(err), "--key-file") {
			t.Errorf("another cluster's backup: %v (%s)", err, errs.Hint(err))
		}
		text, err := a.Node("joe").Keys().BackupKey()
		must(t, err)
		key, err := trust.ParseBackupKey(text)
		must(t, err)
		unseal := backup.Unseal(func(epoch uint64) (trust.BackupKey, bool) { return key, epoch == key.Epoch })
		r, err := backupfile.NewReader(bytes.NewReader(file), unseal)
		must(t, err)
		var plain bytes.Buffer
		w, err := backupfile.NewWriter(&plain, r.Header, backupfile.Seal{})
		must(t, err)
		_, err = io.Copy(w, r)
		must(t, err)
		must(t, w.Close())
		for _, c := range []struct {
			l    *lab.Lab
			id   string
			file []byte
		}{{b, "mike", plain.Bytes()}, {a, "joe", file}} {
			epoch := c.l.Node(c.id).Keys().TLS().Authorities[0].Fingerprint
			_, err := restore(ctx, c.l.Node(c.id), c.file, api.RestoreOptions{})
			must(t, err)
			if got := stored(t, c.l, "looked-for").Value; string(got) != "1" {
				t.Errorf("%s has %q", c.id, got)
			}
			if now := c.l.Node(c.id).Keys().TLS(); len(now.Members) != 1 || now.Members[0].ID != c.id ||
				now.Authorities[0].Fingerprint != epoch {
				t.Errorf("%s: its certificates are of the backup: %+v", c.id, now)
			}
		}
	})
}

// TestRestoreRightAfterTheJoins: nothing that a restore depends on changes by itself any
// more once the nodes of a new cluster have joined.
func TestRestoreRightAfterTheJoins(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		old, ctx := cluster(t, "joe")
		file := save(t, ctx, old.Node("joe"))
		for _, secured := range []bool{false, true} {
			o := keeperOptions(t, "", func(_ string, o *node.Options) { o.ClusterTLS = secured })
			l, ctx := labtest.New(t, o, "anna", "bert")
			if _, err := restore(ctx, l.Node("bert"), file, api.RestoreOptions{}); err != nil {
				t.Errorf("with TLS %v: %v", secured, err)
			}
		}
	})
}
