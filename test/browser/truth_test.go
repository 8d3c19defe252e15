package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestTheLastNodeIsNotDrained(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{Shards: 3, MaxConcurrency: 3})
	c.Three()
	b.visit(c.url("joe"))
	drain := func(id string) {
		b.click(`[data-node="` + id + `"] .acts button`)
		b.until(`document.activeElement === document.querySelector('dialog > div')`)
		b.click(`dialog button.main`)
	}
	for _, id := range []string{"joe", "mike"} {
		drain(id)
		b.says(`#said`, id+" is drained")
		b.count(`[data-node="`+id+`"] .cell`, 0)
	}
	run(b, "a small phone", chromedp.EmulateViewport(200, 600))
	drain("robert")
	b.says(`#said.bad`, "no other node can take over")
	b.says(`#said code`, "botnode undrain")
	b.until(`!document.getElementById('said').checkVisibility({visibilityProperty: true})`)
	b.count(`[data-node="robert"] .cell`, 3)
}

func TestAGuildsPageHasItsCache(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{Guilds: 1})
	console := c.alone()
	c.say("!ping")
	b.visit(console + "/#search")
	b.see(`[data-story] a[href^="https://discord.com/channels/"]`)
	b.click(`[data-story] a[href^="#guild"]`)
	b.says(`[data-list=channels] li a`, "#")
	b.click(`a[href$="list=roles"]`)
	b.says(`[data-list=roles] li`, "@everyone")
	b.click(`a[href$="list=members"]`)
	b.says(`[data-list=members] li a`, "@")
	b.look("guild-cache")
}

func TestOneSlowPollKeepsThePageAtItsNode(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	c.alone()
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Nodes["joe"].HTTP})
	var polls atomic.Int32
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/overview" && polls.Add(1) >= 3 {
			<-r.Context().Done()
			return
		}
		node.ServeHTTP(w, r)
	}))
	defer relay.Close()
	b.visit(relay.URL)
	wait.Until(t, "the page polls again after a slow poll", func() bool { return polls.Load() >= 4 })
	if eval[bool](b, `document.querySelector('[data-lost]') !== null`) && polls.Load() == 4 {
		t.Error("the page has given its node up after one slow poll")
	}
	b.see(`[data-lost]`)
	b.visit("about:blank")
}
