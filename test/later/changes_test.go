package later

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// TestTimersWhileTheBotGrows: they ring while their shard gives its guilds away, each once.
func TestTimersWhileTheBotGrows(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	l := start(t, ctx, alarms)
	const timers = 1000
	say(t, l, "set 0 %d %d 15", timers, l.Now().Add(500*time.Millisecond).UnixMilli())
	owner, err := l.Owner(0)
	must(t, err)
	_, err = l.Node(owner).Admin().Sessions.Reshard(ctx, "default", api.ReshardRequest{To: 2})
	must(t, err)
	for grown := false; !grown; {
		changed := l.Node(owner).Changed()
		must(t, l.View(func(b *fsm.Bot) { grown = b.Layout == 2 && b.Next == 0 }))
		if !grown {
			<-changed
		}
	}
	must(t, l.Advance(ctx, 10*time.Second))
	must(t, l.WaitSettled(ctx))
	judge(t, l, timers)
}

// TestTimersOfABackup ring again after it was restored, and are counted once in the store, which
// is that of the backup, too.
func TestTimersOfABackup(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	l := start(t, ctx, alarms)
	const timers = 100
	say(t, l, "set 0 %d %d 1000", timers, l.Now().Add(time.Hour).UnixMilli())
	must(t, l.WaitSettled(ctx))
	l.Skip(time.Hour + timers/2*time.Second) // half of them are on their way
	backups := l.Node("joe").Admin().Backups
	var file bytes.Buffer
	must(t, backups.SaveSnapshot(ctx, &file))
	l.Skip(time.Hour)
	must(t, l.WaitSettled(ctx))
	judge(t, l, timers)
	_, err := backups.RestoreSnapshot(ctx, &file, api.RestoreOptions{ClusterID: l.Node("joe").ClusterID()})
	must(t, err)
	must(t, l.WaitSettled(ctx))
	judge(t, l, timers)
}
