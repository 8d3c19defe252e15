package released

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker/link"
)

// workerRuns plays a supervisor and its worker at joe's proxy, and asserts which messages the worker is told to run.
func (n joe) workerRuns(t *testing.T, want ...string) {
	t.Helper()
	key := n.supervise(t)
	addon := n.greet(t, link.PathAddon, key, link.Message{Library: "none"})
	dialer := websocket.Dialer{NetDialContext: n.host.DialContext}
	ws, _, err := dialer.Dial("ws://"+n.proxy+"/?v=10", nil)
	must(t, err)
	defer func() { _ = ws.Close() }()
	identify := map[string]any{"token": key, "intents": discord.IntentsDefault | discord.IntentMessageContent}
	must(t, ws.WriteJSON(map[string]any{"op": discord.OpIdentify, "d": identify}))
	must(t, ws.SetReadDeadline(time.Now().Add(20*time.Second))) // all has come by then, and no heartbeat is due yet

	var got []string
	for active := false; ; {
		var event struct {
			T string
			D struct {
				Content string
				Active  bool
				Botnode struct{ Mode string }
			}
		}
		err := ws.ReadJSON(&event)
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() && active {
			break
		}
		must(t, err)
		active = active || event.D.Active
		if event.T == discord.EventReady {
			must(t, addon.Send(link.Message{Op: link.OpReady, Shards: []int{0}}))
		}
		if mode := event.D.Botnode.Mode; mode != "" && mode != "mute" {
			got = append(got, event.D.Content)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the worker gets %q, want %q", got, want)
	}
}

// supervise connects as `botnode run` does, and returns the key of the copy that it is told to start.
func (n joe) supervise(t *testing.T) string {
	t.Helper()
	key, hash := trust.NewClientKey(1)
	_, err := n.Apply(t.Context(), func(*fsm.State) fsm.Command {
		rights := fsm.RightEvents | fsm.RightREST | fsm.RightCatchUp
		return &fsm.PutClientKey{Bot: "default", Key: fsm.ClientKey{Name: "run", Hash: hash, Rights: rights, At: 1}}
	})
	must(t, err)
	hour := time.Hour.Milliseconds()
	conn := n.greet(t, link.PathSupervisor, key, link.Message{Settings: &link.Settings{
		Supervisor: 1, Name: "test", StartTimeoutMS: hour, EventTimeoutMS: hour, DrainTimeoutMS: hour,
	}})
	starts := make(chan string, 10)
	go func() { // it ends with the link
		for m, err := conn.Receive(0); err == nil; m, err = conn.Receive(0) {
			_ = conn.Send(link.Message{Op: link.OpBeat})
			if m.Op == link.OpStart {
				starts <- m.Key
			}
		}
	}()
	n.admitOwnCode(t)
	wait.Until(t, "a copy is to start", func() bool { return len(starts) > 0 })
	return <-starts
}

// admitOwnCode does what `botnode files forget`, `botnode rollback 0` and `botnode env unset` do, if the bot has
// releases. Until then a supervisor like `botnode run` gets no copy, since it has no files, release or variables.
func (n joe) admitOwnCode(t *testing.T) {
	t.Helper()
	var files fsm.Files
	var releases fsm.Releases
	var env fsm.Env
	n.View(func(s *fsm.State) {
		files = s.Bot("default").Files
		releases = s.Bot("default").Releases
		env = s.Bot("default").Env
	})
	if releases.Current == 0 {
		return
	}
	cmds := []fsm.Command{
		&fsm.ResetFiles{Bot: "default", Rev: files.Rev, Forget: true},
		&fsm.Rollback{Bot: "default", Rev: releases.Rev},
	}
	if env.Rev > 0 {
		unset := &fsm.ChangeEnv{Bot: "default", Rev: env.Rev}
		for _, v := range env.List() {
			unset.Unset = append(unset.Unset, v.Name)
		}
		cmds = append(cmds, unset)
	}
	for _, cmd := range cmds {
		wait.For(t, "the worker may run its own code", func() error { // not before the supervisor has offered a copy
			res, err := n.Apply(t.Context(), func(*fsm.State) fsm.Command { return cmd })
			return cmp.Or(err, wait.That(res.Code == fsm.OK, "%s", res.Msg))
		})
	}
}

// greet opens a link, which ends with the test.
func (n joe) greet(t *testing.T, path, key string, hello link.Message) *link.Conn {
	t.Helper()
	var conn *link.Conn
	wait.For(t, "the node takes the link", func() error { // not before it has registered
		socket, err := n.host.DialContext(t.Context(), "tcp", n.proxy)
		must(t, err)
		t.Cleanup(func() { _ = socket.Close() })
		conn, err = link.Open(socket, n.proxy, path, key)
		return err
	})
	hello.Op = link.OpHello
	must(t, conn.Send(hello))
	if welcome, err := conn.Receive(wait.Patience); err != nil || welcome.Op != link.OpWelcome {
		t.Fatalf("instead of a welcome: %+v, %v", welcome, err)
	}
	return conn
}
