package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var three = []string{"joe", "mike", "robert"}

// TestLeaderDies: the page of the leader is open when it is killed. It goes on through another
// node, and its timeline has the death and the take-over with its silence.
func TestLeaderDies(t *testing.T) {
	b := open(t)
	c := newCluster(t, three, nil, "-shards", "24", "-max-concurrency", "24", "-guilds", "120", "-no-route-limits", "-global-limit", "-1")
	c.users("load", map[string]any{"kind": "ping", "rate": 50})
	leader := c.leader()
	b.visit(leader.url())
	b.see(`[data-via="` + leader.id + `"]`)
	b.see(`[data-node="` + leader.id + `"] .cell.ready`)
	if n := eval[int](b, `document.querySelectorAll('.node .cell.ready').length`); n != 24 {
		t.Errorf("%d shards are shown as ready", n)
	}
	killed := time.Now()
	c.kill(leader)
	b.see(`[data-from="` + leader.id + `"]`)
	t.Logf("the page was another node's after %v", time.Since(killed).Round(time.Millisecond))
	b.see(`[data-kind="died"]`)
	b.see(`[data-kind="takeover"] em`)
	took := b.text(`[data-kind="takeover"]`)
	if !strings.Contains(took, "from "+leader.id) || !strings.Contains(took, "ms") && !strings.Contains(took, " s") {
		t.Errorf("the timeline says %q", took)
	}
	t.Logf("the timeline says %q", strings.ReplaceAll(took, "\n", " "))
	b.see(`[data-node="` + leader.id + `"].down`)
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
	b.says(`[data-mark=takeover]`, "from "+leader.id)
	b.look("bot")
}

// TestLoginGoesAlong: with tokens the page wants one. When its node dies, it is logged in at the
// next one, too, since the nodes have a secret in common, and shows the same page.
func TestLoginGoesAlong(t *testing.T) {
	b := open(t)
	const token = "the-night-shift-has-this-one"
	c := newCluster(t, three, []string{"BOTNODE_ADMIN_TOKEN=" + token, "BOTNODE_CLUSTER_TLS=true"}, "-shards", "3", "-max-concurrency", "3")
	leader := c.leader()
	const page = "#command?name=ping&span=day"
	b.visit(leader.url() + "/" + page)
	b.see(`input[type=password]`)
	b.shoot("login", 390, 780, "light")
	run(b, "the token", chromedp.SendKeys(chromedp.CSS(`input[type=password]`), token))
	b.click(`form button`)
	b.see(`[data-via="` + leader.id + `"]`)
	if kept := eval[string](b, `document.cookie + JSON.stringify(localStorage) + JSON.stringify(sessionStorage)`); kept != "{}{}" {
		t.Errorf("the page can read %s", kept)
	}
	c.kill(leader)
	b.see(`[data-from="` + leader.id + `"]`)
	if at := eval[string](b, `location.hash`); at != page {
		t.Errorf("the address is %s, want %s", at, page)
	}
	b.says(`h1`, "ping")
	b.says(`[data-right]`, "admin")
}

// TestAlone: while no node answers the page says so, and goes on when its node is back.
func TestAlone(t *testing.T) {
	b := open(t)
	c := newCluster(t, []string{"joe"}, nil)
	b.visit(c.nodes[0].url())
	b.see(`[data-via="joe"]`)
	c.kill(c.nodes[0])
	b.see(`[data-lost]`)
	b.says(`title`, "⚠ joe is unreachable")
	c.launch(c.nodes[0])
	b.until(`document.querySelector('[data-lost]') === null && document.querySelector('[data-health=lost]') === null`)
}

// TestViewsOfTheAuthor: what handlers do is there, and what users have written is text.
func TestViewsOfTheAuthor(t *testing.T) {
	b := open(t)
	c := newCluster(t, []string{"joe"}, nil, "-guilds", "20", "-no-route-limits", "-global-limit", "-1")
	url := c.nodes[0].url()
	const evil = `<img src=x onerror="document.title='owned'">`
	c.botnode("kv", "put", "--http", url, "notes/"+evil, evil)
	c.botnode("kv", "put", "--http", url, "settings/1", `{"prefix":"!","welcome":true}`)
	c.users("load", map[string]any{"kind": "ping", "rate": 40})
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
	b := open(t)
	c := newCluster(t, []string{"joe"}, nil)
	url := c.nodes[0].url()
	file := filepath.Join(t.TempDir(), "kv.json")
	const timers = `[{"key":"botnode/timer/lottery/5/7","value":{"guild_id":"5","value":{"prize":"<b>3</b>"}},"expires_ms":4000000000000},
		{"key":"botnode/timer/lottery/old","value":{"value":null},"expires_ms":1000}, {"key":"greeting","value":"hello"}]`
	if err := os.WriteFile(file, []byte(timers), 0o600); err != nil {
		t.Fatal(err)
	}
	c.botnode("kv", "import", file, "--http", url)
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
