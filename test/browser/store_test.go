package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// load imports keys, given as JSON objects, at the first node.
func (c *cluster) load(objects ...string) {
	c.t.Helper()
	file := filepath.Join(c.t.TempDir(), "kv.json")
	if err := os.WriteFile(file, []byte("["+strings.Join(objects, ",")+"]"), 0o600); err != nil {
		c.t.Fatal(err)
	}
	c.botnode("kv", "import", file, "--http", c.nodes[0].url())
}

// shows waits until the elements of a selector have exactly these texts.
func (b *tab) shows(selector string, texts ...string) {
	b.t.Helper()
	want, _ := json.Marshal(texts)
	b.until(fmt.Sprintf("JSON.stringify([...document.querySelectorAll(`%s`)].map((e) => e.textContent)) === "+
		"JSON.stringify(%s)", selector, want))
}

// TestStoredBytes: values are shown as they are stored, and control characters are shown without acting.
func TestStoredBytes(t *testing.T) {
	b := open(t)
	c := newCluster(t, []string{"joe"}, nil)
	url := c.nodes[0].url()
	const id = `{"user":1586140739522265089}`
	values := []string{id, `{"b":1.0,"2":[1e400,{"value":"},\"]\\"}],"b":"\u00e4"}`, "{ \"a\":\n 1 }", `"value"`,
		"9007199254740993", "no JSON", ""}
	for i, value := range values {
		c.botnode("kv", "put", "--http", url, fmt.Sprint("a/", i), value)
	}
	c.botnode("kv", "put", "--http", url, "b/\u202egpj.exe", "pay \u202e001\u2066\x1b 👨‍👩‍👧")
	c.load(`{"key":"botnode/timer/remind/\u202ex","value":{"guild_id":"5","value":` + id +
		`},"expires_ms":4000000000000}`)
	b.visit(url + "/#store")
	b.shows(`.keys pre`, append(values, `pay \u202e001\u2066\u001b 👨‍👩‍👧`)...)
	b.shows(`.keys li:last-child b`, `b/\u202egpj.exe`)
	b.click(`summary`)
	b.shows(`.keys li:first-child p`, "28 B · version "+strings.Fields(c.botnode("kv", "list", "--prefix", "a/0",
		"--http", url))[4])
	b.shoot("bytes", 1000, 620, "light")
	b.click(`main a[href="#bot"]`)
	b.shows(`[data-timer] pre`, id)
	b.shows(`[data-timer] p > bdi`, `\u202ex`)
	b.shoot("timer-bytes", 1000, 720, "light")
}

// TestStoreIsCurrent: the view follows the store, and has its search and current values after a switch of views.
func TestStoreIsCurrent(t *testing.T) {
	b := open(t)
	c := newCluster(t, []string{"joe"}, nil)
	url := c.nodes[0].url()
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
	c.botnode("kv", "put", "--http", url, "b/149", "later")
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
