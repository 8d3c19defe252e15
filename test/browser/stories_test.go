package browser

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
)

// refreshUntil presses Refresh until the stories have an element.
func (b *tab) refreshUntil(selector string) {
	b.t.Helper()
	b.until(fmt.Sprintf("document.querySelector(%q) !== null || "+
		"(document.querySelector('[data-refresh]')?.click(), false)", selector))
}

// search types into the header's field, which the key / selects.
func (b *tab) search(text string) {
	b.t.Helper()
	b.see(`[role=search]`)
	eval[bool](b, `document.activeElement.blur(), dispatchEvent(new KeyboardEvent('keydown', { key: '/' }))`)
	b.until(`document.activeElement.name === 'q'`)
	eval[string](b, `document.activeElement.value = ''`)
	run(b, "a search", chromedp.SendKeys(chromedp.CSS(`[role=search] input`), text+"\r"))
}

// linked returns a parameter of the first link that has a selector.
func (b *tab) linked(selector, param string) string {
	b.t.Helper()
	b.see(selector)
	_, query, _ := strings.Cut(eval[string](b, fmt.Sprintf("document.querySelector(%q).hash", selector)), "?")
	params, err := url.ParseQuery(query)
	if err != nil {
		b.t.Fatal(err)
	}
	return params.Get(param)
}

// TestFromANameToItsCause follows an operator from a guild's name to the permission that kept the bot from answering,
// and on to the pages of a user, a story, a handler and a command.
func TestFromANameToItsCause(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	c.Program.Bot = testbot.Talk
	backups := "BOTNODE_BACKUP_DIR=" + c.Dir + "/backups"
	c.Env = []string{"BOTNODE_CLUSTER_NAME=staging", backups, "BOTNODE_BACKUP_EVERY=5s"}
	b.visit(c.alone())
	b.says(`title`, "staging")
	b.says(`.cluster`, "staging")
	b.see(`[data-backups=saved]`)
	b.says(`[data-backups=saved]`, "Off the machines")
	backup, err := c.Client("joe").KeepBackup(t.Context(), "manual")
	c.Must(err)
	c.Must(c.Client("joe").NoteDownload(t.Context(), backup.Name))
	b.says(`[data-backups=saved]`, "ago, on a computer")
	b.look("now")

	c.say("!ping")
	b.click(`nav a[href="#search"]`)
	b.refreshUntil(`[data-story] .verdict.ok`)
	channel := b.linked(`[data-story] a[href*="channel="]`, "channel")
	id, err := strconv.ParseUint(channel, 10, 64)
	c.Must(err)
	c.Must(c.Sim.Deny(sim.BotID, sim.ID(id), sim.SendMessages))
	c.say("!ping")
	b.refreshUntil(`[data-story] .verdict.error`)
	b.look("events")

	b.search("guild 0")
	b.see(`[data-match=guild] a`)
	b.look("search")
	b.click(`[data-match=guild] a`)
	b.says(`h1`, "Guild 0")
	b.see(`[data-lacks] a[href$="` + channel + `"]`)
	b.refreshUntil(`[data-story] .failed[data-step=request]`)
	b.says(`[data-story] .failed[data-step=request]`, "403")
	b.look("guild")

	b.click(`[data-story] a[href*="user="]`)
	b.says(`h1`, "@")
	b.refreshUntil(`[data-story] .verdict.error`)
	eval[bool](b, `history.back(), true`)
	b.says(`h1`, "Guild 0")
	b.refreshUntil(`[data-story] .verdict.ok`)
	ref := b.linked(`[data-story]:has(.verdict.ok) a[href^="#story"]`, "ref")
	b.visit("about:blank")
	b.visit(c.url("joe") + "/#story?ref=" + ref)
	for _, step := range []string{"arrived", "run", "request", "committed"} {
		b.refreshUntil(`[data-step=` + step + `]`)
	}
	b.count(`[data-story]`, 1)
	b.look("story")
	guild := b.linked(`[data-story] a[href^="#guild"]`, "id")

	b.click(`[data-step=run] a`)
	b.says(`h1`, "talk")
	b.see(`[data-group]`)
	b.click(`.choice a[href$="span=day"]`)
	b.says(`[data-chart=runs] .axis`, "24 h ago")

	_, err = c.Sim.Interact(sim.Interact{Name: "hello"})
	c.Must(err)
	b.click(`nav a[href="#search"]`)
	b.click(`.choice a[href="#search?show=failed"]`)
	b.refreshUntil(`[data-story] a[href="#command?name=hello"]`)
	b.count(`.verdict.ok`, 0)
	b.click(`a[href="#command?name=hello"]`)
	b.says(`h1`, "hello")
	b.refreshUntil(`[data-story]`)
	b.count(`[data-story]`, 1)
	b.look("command")

	b.search("https://discord.com/channels/" + guild + "/" + channel)
	b.says(`h1`, "/channels/")
	b.refreshUntil(`[data-story] .verdict.error`)
	b.search("<img src=x>")
	b.says(`h1`, "<img src=x>")
	b.see(`.matches`)
	b.count(`[data-match], main img`, 0)
}
