package browser

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/botnode/botnode/discord/sim"
)

// shows waits until the elements of a selector have exactly these texts.
func (b *tab) shows(selector string, texts ...string) {
	b.t.Helper()
	want, _ := json.Marshal(texts)
	b.until(fmt.Sprintf("JSON.stringify([...document.querySelectorAll(`%s`)].map((e) => e.textContent)) === "+
		"JSON.stringify(%s)", selector, want))
}

// TestStoredBytes: values are shown as they are stored, and control characters are shown without acting.
func TestStoredBytes(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	url := c.alone()
	const id = `{"user":1586140739522265089}`
	values := []string{id, `{"b":1.0,"2":[1e400,{"value":"},\"]\\"}],"b":"\u00e4"}`, "{ \"a\":\n 1 }", `"value"`,
		"9007199254740993", "no JSON", ""}
	for i, value := range values {
		c.OK("joe", "kv", "put", fmt.Sprint("a/", i), value)
	}
	c.OK("joe", "kv", "put", "b/\u202egpj.exe", "pay \u202e001\u2066\x1b 👨‍👩‍👧")
	c.load(`{"key":"botnode/timer/remind/\u202ex","value":{"guild_id":"5","value":` + id +
		`},"expires_ms":4000000000000}`)
	b.visit(url + "/#store")
	b.shows(`.keys pre`, append(values, `pay \u202e001\u2066\u001b 👨‍👩‍👧`)...)
	b.shows(`.keys li:last-child b`, `b/\u202egpj.exe`)
	b.click(`summary`)
	version := strings.Fields(c.OK("joe", "kv", "list", "--prefix", "a/0"))[4]
	b.shows(`.keys li:first-child p`, "28 B · version "+version)
	b.shoot("bytes", 1000, 620, "light")
	b.click(`main a[href="#bot"]`)
	b.shows(`[data-timer] pre`, id)
	b.shows(`[data-timer] p > bdi`, `\u202ex`)
	b.shoot("timer-bytes", 1000, 720, "light")
}

// TestStoreIsCurrent: the view follows the store, and has its search and current values after a switch of views.
func TestStoreIsCurrent(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	url := c.alone()
	keys := []string{`{"key":"a","value":1}`,
		`{"key":"botnode/timer/remind/x","value":{"value":1},"expires_ms":4000000000000}`}
	for i := range 150 {
		keys = append(keys, fmt.Sprintf(`{"key":"b/%03d","value":0}`, i))
	}
	c.load(keys...)
	b.visit(url + "/#store")
	b.until(`document.querySelectorAll('.keys li').length === 100`)
	b.click(`section > button`)
	b.until(`document.querySelectorAll('.keys li').length === 151`)
	c.OK("joe", "kv", "put", "b/149", "later")
	b.shows(`.keys li:last-child pre`, "later")

	run(b, "a search", chromedp.SendKeys(chromedp.CSS(`main input`), "a"))
	b.shows(`.keys pre`, "1")
	b.click(`nav a[href="#bot"]`)
	b.shows(`[data-timer] pre`, "1")
	c.load(`{"key":"a","value":2}`, strings.Replace(keys[1], `"value":1`, `"value":2`, 1))
	b.shows(`[data-timer] pre`, "2")
	b.click(`nav a[href="#store"]`)
	b.shows(`.keys pre`, "2")
	if search := eval[string](b, `document.querySelector('main input').value`); search != "a" {
		t.Errorf("the keys are filtered by a, and the search box has %q", search)
	}
}
