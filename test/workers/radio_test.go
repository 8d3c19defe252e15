//go:build workers && linux

package workers

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// radio is a cluster with radio.js or radio.py.
type radio struct {
	*cluster
	guild sim.ID
	// playing is the process that has last got a voice server.
	playing int
}

// Each new process gets a voice server, although the bot is still in the channel of the process before it.
func TestPlaysAgainAfterEachKindOfEnd(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		s := newSite(t, 1)
		r := &radio{guild: s.Sim.GuildIDs()[0]}
		r.cluster = newCluster(s, setup{
			command: withProgram(command, "radio"), env: []string{"GUILD=" + r.guild.String()},
			oneNode: testing.Short(),
		})
		r.awaitNextPlayer()

		restarted := r.playing
		r.OK("joe", "worker", "restart", "--now")
		r.awaitNextPlayer()
		if strings.HasSuffix(command[1], ".py") { // without a confirmation it would have been killed while it waited
			r.Must(r.calls.has("left", restarted))
		}

		r.Must(syscall.Kill(r.active().pid, syscall.SIGKILL))
		r.awaitNextPlayer()
		if testing.Short() {
			return
		}

		r.end(syscall.SIGKILL, r.active().node)
		r.awaitNextPlayer()

		r.File("silent", "")
		r.Must(syscall.Kill(r.active().pid, syscall.SIGKILL))
		wait.Within(t, "the ghost has left", 2*time.Minute, func() error {
			return wait.That(!r.isInVoice(), "it is in its channel")
		})
	})
}

func (r *radio) isInVoice() bool {
	truth, _ := r.Sim.Truth(r.guild)
	return truth.VoiceStates[sim.BotID] != nil
}

// awaitNextPlayer waits until another process plays. No process may have seen the bot leave.
func (r *radio) awaitNextPlayer() {
	r.T.Helper()
	wait.For(r.T, "a new process plays", func() error {
		plays := r.calls.ofKind("plays")
		if len(plays) == 0 || plays[len(plays)-1].pid == r.playing {
			return wait.That(false, "the calls are %s", describe(r.calls.read()))
		}
		r.playing = plays[len(plays)-1].pid
		return nil
	})
	// The add-ons wait ten seconds for a program without a listener to add one, unless it has a voice connection.
	ready, plays := r.calls.ofKind("ready"), r.calls.ofKind("plays")
	if took := plays[len(plays)-1].at.Sub(ready[len(ready)-1].at); took >= 10*time.Second {
		r.T.Errorf("the process has waited %v for a voice server", took)
	}
	if kicked := r.calls.ofKind("kicked"); len(kicked) > 0 || !r.isInVoice() {
		r.T.Fatalf("in its channel: %t, after %s", r.isInVoice(), describe(r.calls.read()))
	}
}
