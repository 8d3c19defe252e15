package proxy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
)

// NewKey makes a client key and its hash.
var NewKey = trust.NewClientKey

// newKey makes a client key that nodes which lag haven't heard of.
func (b *bed) newKey(name string, rights fsm.Rights) (key string, stored fsm.ClientKey) {
	b.t.Helper()
	key, hash := NewKey(bedSelf)
	stored = fsm.ClientKey{Name: name, Hash: hash, Rights: rights, At: 1}
	b.must(&fsm.PutClientKey{Bot: bedBot, Key: stored})
	return key, stored
}

// taken is what becomes of a request that is let through: this node has no way to Discord.
const taken = "no_bot"

// request returns botnode's name of the error by which a request of an address ends.
func (n *bedNode) request(method, key, addr string) string {
	r := httptest.NewRequest(method, "/api/v10/users/@me", nil)
	r.Header.Set("Authorization", "Bot "+key)
	r.RemoteAddr = addr
	w := httptest.NewRecorder()
	n.server.api.ServeHTTP(w, r)
	var e struct{ Botnode struct{ Error string } }
	if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil {
		return err.Error()
	}
	return e.Botnode.Error
}

// TestNewKeyAtANodeThatLags: what an operator has just allowed is allowed at a node
// that hasn't heard of it, too. Libraries take 4004 and 4014 for final.
func TestNewKeyAtANodeThatLags(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1, intents: discord.IntentGuilds}, func(t *testing.T, b *bed) {
		n := b.nodes[1]
		key, stored := b.newKey("poor", fsm.RightRead)
		n.setLag(true)

		fresh, _ := b.newKey("fresh", fsm.RightEvents)
		c := n.dial("")
		c.b = &bed{key: fresh}
		c.begun(discord.IntentGuilds, "")

		stored.Rights = fsm.RightEvents | fsm.RightREST
		b.must(&fsm.PutClientKey{Bot: bedBot, Key: stored})
		d := n.dial("")
		d.b = &bed{key: key}
		d.begun(discord.IntentGuilds, "")
		e := n.dial("")
		e.b = &bed{key: key}
		b.must(&fsm.Configure{Bot: bedBot, Config: fmt.Appendf(nil, `{"intents":%d}`, bedIntents), Rev: b.rev()})
		e.begun(bedIntents, "")

		asked := n.asked.Load()
		newer, more := b.newKey("newer", fsm.RightRead)
		if got := n.request(http.MethodGet, newer, "192.0.2.1:1"); got != taken {
			t.Errorf("a request with a new key: %s", got)
		}
		if got := n.request(http.MethodPost, newer, "192.0.2.1:1"); got != "client_rights" {
			t.Errorf("a request that the key has no right to: %s", got)
		}
		more.Rights = fsm.RightREST
		b.must(&fsm.PutClientKey{Bot: bedBot, Key: more})
		if got := n.request(http.MethodPost, newer, "192.0.2.1:1"); got != taken {
			t.Errorf("a request that the key has a new right to: %s", got)
		}
		if got := n.asked.Load() - asked; got != 3 {
			t.Errorf("the cluster was asked %d times", got)
		}
		// What a node knows it asks nobody about.
		for range 100 {
			if got := n.request(http.MethodPost, newer, "192.0.2.1:1"); got != taken {
				t.Fatal(got)
			}
		}
		if got := n.asked.Load() - asked; got != 3 {
			t.Errorf("the cluster was asked %d times", got)
		}
	})
}

// rev is the revision of the bot's configuration.
func (b *bed) rev() (rev uint64) {
	b.nodes[0].View(func(s *fsm.State) { rev = s.Bot(bedBot).ConfigRev })
	return rev
}

// TestFloodOfWrongKeys: whoever shows keys that nobody has, from as many addresses as
// he likes, makes the node ask no more often than clients.SyncEvery, and a new key that comes
// among them is taken.
func TestFloodOfWrongKeys(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		n := b.nodes[1]
		n.setLag(true)
		fresh, _ := b.newKey("fresh", fsm.RightREST)
		begun := time.Now()
		var wg sync.WaitGroup
		for i := range 500 {
			key, want, addr := fmt.Sprint("nobody ", i), "client_key", fmt.Sprintf("192.0.%d.%d:1", i/250, i%250)
			if i%100 == 99 {
				key, want = fresh, taken
			}
			wg.Go(func() {
				for range 4 {
					if got := n.request(http.MethodGet, key, addr); got != want {
						t.Errorf("%q: %s", key, got)
					}
				}
			})
		}
		wg.Wait()
		took, asked := time.Since(begun), n.asked.Load()
		t.Logf("2000 requests, %d questions in %v", asked, took.Round(time.Millisecond))
		if most := int64(took/clients.SyncEvery) + 1; asked > most || asked == 0 {
			t.Errorf("%d questions in %v, at most %d may be", asked, took, most)
		}
	})
}

// TestNoQuorumForAKey: a node that doesn't know a key and has nobody to ask refuses
// nothing for good. Known keys need nobody.
func TestNoQuorumForAKey(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		n := b.nodes[1]
		n.setLag(true)
		fresh, _ := b.newKey("fresh", fsm.RightEvents)
		n.cut.Store(true)
		c := n.dial("")
		c.b = &bed{key: fresh}
		c.identify(bedIntents, "")
		d := n.dial("")
		d.b = &bed{key: fresh}
		d.resume("unknown", 1)
		if got := n.request(http.MethodGet, fresh, "192.0.2.1:1"); got != "not_fresh" {
			t.Errorf("a request: %s", got)
		}
		c.isSentAway()
		d.isSentAway()
		n.identified() // the node has its session, and so all that was before

		// A leader that is found again within the time is waited for.
		newer, _ := b.newKey("newer", fsm.RightEvents)
		e := n.dial("")
		e.b = &bed{key: newer}
		asked := n.asked.Load()
		e.identify(bedIntents, "")
		wait.Until(t, "a question", func() bool { return n.asked.Load() > asked })
		n.cut.Store(false)
		e.isReady()
	})
}
