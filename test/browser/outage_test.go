package browser

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// TestNoMajority: the page names the cause and a cure, and shows no shard as served. Once the majority is back, the
// timeline says from when to when the cluster was down.
func TestNoMajority(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{Shards: 3, MaxConcurrency: 3})
	c.Three()
	b.visit(c.url("joe"))
	b.until(`document.querySelectorAll('.node .cell.ready').length === 3`)
	c.Kill9("mike")
	c.Kill9("robert")
	b.until(`document.querySelector('.problems li')?.textContent.startsWith('no quorum') === true &&
		!document.querySelector('main').textContent.includes('moving to other nodes')`)
	if got := b.text(`.problems`); !strings.Contains(got, "botnode recover") || strings.Contains(got, "node remove") {
		t.Errorf("the problems: %q", got)
	}
	if n := eval[int](b, `document.querySelectorAll('.node .cell.ready').length`); n != 0 {
		t.Errorf("%d shards are shown as ready", n)
	}
	b.see(`[data-figure=answers]`)
	if got := b.text(`[data-figure=answers] span`); got != "handler runs/s" {
		t.Errorf("the runs of handlers are called %q", got)
	}
	// An outage is on record only if it lasts until the node stops acting, a second after its last leader's answer.
	b.until(`(window.lostAt ??= Date.now()) < Date.now() - 1500`)
	c.Restart("mike")
	b.until(`/down from \d+:\d+:\d+ to \d+:\d+:\d+/.test(document.querySelector('[data-kind=down]')?.textContent)`)
	b.see(`[data-kind=down] em.bad`)
}

// TestLengthsOfTime are cut to their two largest units, so that a timer in 47 hours isn't "in 1 d".
func TestLengthsOfTime(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	b.visit(c.alone())
	b.see(`[data-via="joe"]`)
	eval[bool](b, `import('/console/text.js').then((text) => {
		window.lengths = [47 * 3600, 86400 + 59, 7199, 59.9, 0].map(text.since).join()
	}), true`)
	b.until(`window.lengths !== undefined`)
	if got := eval[string](b, `window.lengths`); got != "1 d 23 h,1 d,1 h 59 min,59 s,0 s" {
		t.Errorf("%q", got)
	}
}
