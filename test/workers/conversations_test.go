//go:build workers && linux

package workers

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// Users play the same scripts with a bot that is deployed with --worker-overlap, and with one that is connected
// directly and never stops. One round of them begins before the first deploy, and another before the second, so two
// processes linger.
func TestConversationsOutliveDeploys(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		testConversations(t, withProgram(command, "talk"))
	})
}

func testConversations(t *testing.T, command []string) {
	plain, deployed := newVenue(t, "without deploys"), newVenue(t, "with deploys")
	c := newCluster(deployed.site, setup{
		command: command, flags: []string{workerOverlap}, env: []string{"VOICE=" + deployed.voice.addr},
	})
	deployed.calls = c.calls
	_, plain.calls = plain.direct("undisturbed", command, "VOICE="+plain.voice.addr)
	c.serving()
	source, err := os.ReadFile(c.path(command[1]))
	c.Must(err)
	r := releases{c, deployed, string(source)}

	reminder := time.Now().Add(30 * time.Second)
	if testing.Short() {
		reminder = time.Now().Add(12 * time.Second)
	}
	first := slices.Concat(plain.round(0, reminder), deployed.round(0, reminder))
	second := slices.Concat(plain.round(1, reminder), deployed.round(1, reminder))
	perform(t, cue(first, 0))
	r.fail("version 1")
	r.deploy("version 2")
	perform(t, cue(first, 1), cue(second, 0))
	r.deploy("version 3")
	if !testing.Short() && time.Now().After(reminder) {
		t.Error("the reminders were due before the second deploy had ended")
	}
	perform(t, cue(first, 2), cue(second, 1, 2))

	wait.For(t, "the deploys have made no difference", func() error { return deployed.equals(plain) })
	r.endLingering()
	c.Must(deployed.equals(plain))
	r.checkJob("version 1", "version 2", "version 3")
	t.Logf("FIGURE %d conversations with %d interactions and %d stored records are as without deploys",
		len(deployed.chats), len(c.Sim.Ledger().Interactions()), len(deployed.stored()))
}

// venue is a site with talk.js or talk.py, and its users.
type venue struct {
	*site
	title string
	voice *voiceServer
	calls *recording
	chats []*chat
}

func newVenue(t *testing.T, title string) *venue {
	s := newSite(t, 4)
	return &venue{site: s, title: title, voice: s.newVoiceServer()}
}

func (v *venue) newChat(s script, guild, channel int) *chat {
	id := v.Sim.GuildIDs()[guild]
	c := &chat{venue: v, script: s, guild: id, channel: v.Sim.TextChannels(id)[channel]}
	c.member = v.user(0, c.channel)
	return c
}

// round returns the chats of round 0 or 1. Songs have a guild to themselves, since all of it stays with their process.
func (v *venue) round(n int, reminder time.Time) []*chat {
	all := scripts(reminder)
	chats := []*chat{v.newChat(all[0], n, 0)}
	for i, s := range all[1:] {
		chats = append(chats, v.newChat(s, 2+i/2, 2*n+i%2))
	}
	v.chats = append(v.chats, chats...)
	return chats
}

// cue gives chats the moves of some acts.
func cue(chats []*chat, acts ...int) []*chat {
	for _, c := range chats {
		for _, act := range acts {
			c.todo = append(c.todo, c.acts[act]...)
		}
	}
	return chats
}

// perform has all users make their moves, side by side.
func perform(t testing.TB, chats ...[]*chat) {
	t.Helper()
	wait.For(t, "the users have their answers", func() (err error) {
		for _, c := range slices.Concat(chats...) {
			err = errors.Join(err, c.advance())
		}
		return err
	})
}

func (r *recording) ofKind(kind string) []call {
	return slices.DeleteFunc(slices.Clone(r.read()), func(c call) bool { return c.kind != kind })
}

func (v *venue) stored() (all []string) {
	for _, c := range v.calls.ofKind("store") {
		all = append(all, c.text)
	}
	slices.Sort(all)
	return all
}

// equals returns nil if users have seen the same at both venues, and the bots have stored the same.
func (v *venue) equals(plain *venue) error {
	err := wait.That(slices.Equal(v.stored(), plain.stored()), "stored %q\nwant %q", v.stored(), plain.stored())
	for i, c := range v.chats {
		got, want := c.transcript(), plain.chats[i].transcript()
		err = errors.Join(err, wait.That(got == want, "%s: %s\nwant: %s", c.name, got, want))
	}
	// Discord shows only the first answer, so a second process that answers too may leave no other trace. The bots
	// never defer, but the nodes do on a slow machine, and may repeat that.
	hasTwoReplies := func(r sim.InteractionRecord) bool { return r.Replies > 1 }
	twice := slices.ContainsFunc(v.Sim.Ledger().Interactions(), hasTwoReplies)
	return errors.Join(err, wait.That(!twice, "an interaction was answered twice"))
}

// releases deploys versions of a venue's bot.
type releases struct {
	*cluster
	venue  *venue
	source string // of version 1
}

func (r releases) deploy(version string) {
	r.T.Helper()
	r.File(r.setup.command[1], strings.Replace(r.source, "version 1", version, 1))
	began := time.Now()
	r.OK("joe", "worker", "restart")
	r.T.Logf("FIGURE the deploy of %s took %v", version, time.Since(began).Round(100*time.Millisecond))
	r.serves(version)
}

// fail deploys a program that can't start, which must leave the current version as it was.
func (r releases) fail(current string) {
	r.T.Helper()
	r.File(r.setup.command[1], "(\n")
	if res := r.CLI("joe", "worker", "restart"); res.Code == 0 {
		r.T.Fatalf("the deploy of a broken program ends with %+v", res)
	}
	r.serves(current)
	// A node rests for a moment after a failed start. A deploy would then go to another node, and not linger.
	wait.For(r.T, "the worker's node can start a process again", func() error {
		w, err := r.worker()
		offers := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool {
			return c.State == "offered" && c.Node == w.Node
		})
		return errors.Join(err, wait.That(offers, "the copies are %+v", w.Copies))
	})
}

// serves checks that a version gets the very next command, and has the port and the job.
func (r releases) serves(version string) {
	r.T.Helper()
	since := time.Now()
	c := r.venue.newChat(script{name: "new command"}, 8, 0)
	c.todo = []move{{runs("version", ""), version}}
	perform(r.T, []*chat{c})
	wait.For(r.T, version+" has the port", func() error {
		page, err := r.homePage()
		return errors.Join(err, wait.That(page == version, "it answers %q", page))
	})
	wait.For(r.T, version+" runs the job", func() error {
		fresh := func(c call) bool { return c.at.After(since) && strings.HasSuffix(c.text, version) }
		return wait.That(slices.ContainsFunc(r.calls.ofKind("tick"), fresh), "it hasn't ticked")
	})
}

// homePage returns what the bot's port answers on the worker's machine.
func (r releases) homePage() (string, error) {
	machine := r.Nodes[r.active().node].Machine
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return r.System.Dial(ctx, machine, addr) }
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: dial}}
	defer client.CloseIdleConnections()
	req, err := http.NewRequestWithContext(r.T.Context(), http.MethodGet, "http://127.0.0.1:8080/", nil)
	r.Must(err)
	res, err := client.Do(req)
	if err != nil {
		return "", err
	}
	page, err := io.ReadAll(res.Body)
	return string(page), errors.Join(err, res.Body.Close())
}

// endLingering ends the two old processes, whose paginators are still open. Nothing of theirs may then run again.
func (r releases) endLingering() {
	r.T.Helper()
	started := r.calls.ofKind("ready")
	if len(started) != 3 {
		r.T.Fatalf("want three processes, got %v", started)
	}
	r.OK("joe", "worker", "end-lingering")
	wait.For(r.T, "the old processes have ended", func() error {
		return errors.Join(ended(started[0].pid), ended(started[1].pid))
	})
	r.serves("version 3")
}

// checkJob checks that the periodic job has run in one version after the other.
func (r releases) checkJob(versions ...string) {
	r.T.Helper()
	var order []string
	var pause time.Duration
	ticks := r.calls.ofKind("tick")
	for i, c := range ticks {
		order = append(order, strings.TrimPrefix(c.text, "tick 0 "))
		pause = max(pause, c.at.Sub(ticks[max(0, i-1)].at))
	}
	if order = slices.Compact(order); !slices.Equal(order, versions) {
		r.T.Errorf("the job has run in %q", order)
	}
	r.T.Logf("FIGURE the job ran %d times, and paused for at most %v", len(ticks), pause.Round(100*time.Millisecond))
}
