package browser

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/botnode/botnode/discord/sim"
)

// TestLeaderDies: the page of the leader is open when it is killed. It goes on through another
// node, and its timeline has the death and the take-over with its silence.
func TestLeaderDies(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{Shards: 24, MaxConcurrency: 24, Guilds: 120, NoRouteLimits: true, GlobalLimit: -1})
	c.Three()
	c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: 50})
	leader := c.Leader()
	b.visit(c.url(leader))
	b.see(`[data-via="` + leader + `"]`)
	b.see(`[data-node="` + leader + `"] .cell.ready`)
	// Shards still move to the new nodes, and one that is moving isn't ready.
	b.until(`document.querySelectorAll('.node .cell.ready').length === 24`)
	killed := time.Now()
	c.Kill9(leader)
	b.see(`[data-from="` + leader + `"]`)
	t.Logf("the page was another node's after %v", time.Since(killed).Round(time.Millisecond))
	b.see(`[data-kind="died"]`)
	b.see(`[data-kind="takeover"] em`)
	took := b.text(`[data-kind="takeover"]`)
	if !strings.Contains(took, "from "+leader) || !strings.Contains(took, "ms") && !strings.Contains(took, " s") {
		t.Errorf("the timeline says %q", took)
	}
	t.Logf("the timeline says %q", strings.ReplaceAll(took, "\n", " "))
	b.see(`[data-node="` + leader + `"].down`)
	// It is live: it goes on to change.
	before := eval[string](b, `document.querySelector('[data-figure=events] b').textContent`)
	b.until("document.querySelector('[data-figure=events] b').textContent !== `" + before + "`")
	if os.Getenv("BOTNODE_PICTURES") != "" {
		b.until(`document.querySelectorAll('[data-kind="takeover"]').length === 2`)
		b.shoot("console", 1200, 860, "light")
		b.click(`[data-from] button`)
		b.shoot("console-phone", 390, 780, "dark")
	}
	b.click(`nav a[href="#bot"]`)
	b.see(`[data-chart=events] .mark.takeover`)
	b.says(`[data-mark=takeover]`, "from "+leader)
	b.look("bot")
}

// TestLoginGoesAlong: with tokens the page wants one. When its node dies, it is logged in at the
// next one, too, since the nodes have a secret in common, and shows the same page.
func TestLoginGoesAlong(t *testing.T) {
	t.Parallel()
	b := open(t)
	const token = "the-night-shift-has-this-one"
	c := newCluster(t, sim.Options{Shards: 3, MaxConcurrency: 3})
	c.Admin, c.Env = token, []string{"BOTNODE_ADMIN_TOKEN=" + token}
	c.Secure()
	leader := c.Leader()
	const page = "#command?name=ping&span=day"
	b.visit(c.url(leader) + "/" + page)
	b.see(`input[type=password]`)
	b.shoot("login", 390, 780, "light")
	run(b, "the token", chromedp.SendKeys(chromedp.CSS(`input[type=password]`), token))
	b.click(`form button`)
	b.see(`[data-via="` + leader + `"]`)
	if kept := eval[string](b, `document.cookie + JSON.stringify(localStorage) + JSON.stringify(sessionStorage)`); kept != "{}{}" {
		t.Errorf("the page can read %s", kept)
	}
	c.Kill9(leader)
	b.see(`[data-from="` + leader + `"]`)
	if at := eval[string](b, `location.hash`); at != page {
		t.Errorf("the address is %s, want %s", at, page)
	}
	b.says(`h1`, "ping")
	b.says(`[data-right]`, "admin")
}

// TestAlone: while no node answers the page says so, and goes on when its node is back.
func TestAlone(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	b.visit(c.alone())
	b.see(`[data-via="joe"]`)
	c.Kill9("joe")
	b.see(`[data-lost]`)
	b.says(`title`, "⚠ joe is unreachable")
	c.Restart("joe")
	b.until(`document.querySelector('[data-lost]') === null && document.querySelector('[data-health=lost]') === null`)
}

// TestViewsOfTheAuthor: what handlers do is there, and what users have written is text.
func TestViewsOfTheAuthor(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{Guilds: 20, NoRouteLimits: true, GlobalLimit: -1})
	url := c.alone()
	const evil = `<img src=x onerror="document.title='owned'">`
	c.OK("joe", "kv", "put", "notes/"+evil, evil)
	c.OK("joe", "kv", "put", "settings/1", `{"prefix":"!","welcome":true}`)
	c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: 40})
	b.visit(url + "/#bot")
	b.until(`[...document.querySelectorAll('td')].some((e) => e.textContent === 'ping')`)
	b.visit(url + "/#store")
	b.until(`document.querySelectorAll('.keys li').length === 2`)
	if got := b.text(`.keys b`); got != "notes/"+evil {
		t.Errorf("the key is shown as %q", got)
	}
	if eval[int](b, `document.querySelectorAll('main img').length`) != 0 || eval[string](b, `document.title`) == "owned" {
		t.Error("a key became markup")
	}
	run(b, "a search", chromedp.SendKeys(chromedp.CSS(`main input`), "settings"))
	b.until(`document.querySelectorAll('.keys li').length === 1`)
	b.click(`summary`)
	b.until(`document.querySelector('.keys pre').checkVisibility() && ` +
		`document.querySelector('.keys pre').textContent.includes('"prefix":"!"')`)
	b.shoot("store", 390, 780, "dark")
}

// TestTimers: those that wait are in the view of the bot and not among the keys, and can be
// cancelled. One whose function no program has can't run, which is a problem to look at.
func TestTimers(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	url := c.alone()
	c.load(`{"key":"botnode/timer/lottery/5/7","value":{"guild_id":"5","value":{"prize":"<b>3</b>"}},
		"expires_ms":4000000000000}`,
		`{"key":"botnode/timer/lottery/old","value":{"value":null},"expires_ms":1000}`,
		`{"key":"greeting","value":"hello"}`)
	b.visit(url)
	b.see(`[data-code=timers_stuck]`)
	b.click(`[data-code=timers_stuck] > button`)
	b.until(`document.querySelectorAll('[data-timer]').length === 2`)
	if got := b.text(`[data-timer="5/7"]`); !strings.Contains(got, "lottery 5/7, guild 5") || !strings.Contains(got, "<b>3</b>") {
		t.Errorf("the timer is shown as %q", got)
	}
	b.shoot("timers", 1200, 900, "light")
	b.click(`[data-timer="5/7"] button`)
	b.until(`document.getElementById('said').textContent.includes('timer function lottery is not registered')`)
	b.click(`[data-timer="5/7"] button:last-child`)
	b.click(`dialog button.main`)
	b.until(`document.querySelectorAll('[data-timer]').length === 1`)
	b.visit(url + "/#store")
	b.until(`document.querySelectorAll('.keys li').length === 1`)
	if got := b.text(`.keys b`); got != "greeting" {
		t.Errorf("the store has %q", got)
	}
}
