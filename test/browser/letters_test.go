package browser

import (
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
)

// TestDeadLetters: errors and dead letters are in groups by cause, with counts and pages. A letter has a page with its
// story. Dropping asks first, and one request retries or drops a whole group.
func TestDeadLetters(t *testing.T) {
	t.Parallel()
	b := open(t)
	c := newCluster(t, sim.Options{})
	c.Program.Bot, c.Env = testbot.Talk, []string{"TESTBOT_SCHEDULE=1"}
	url := c.alone()
	c.OK("joe", "config", "set", "max_attempts=1")
	for range 23 {
		c.say("!fail")
	}
	c.say("!panic")
	b.visit(url + "/#errors")
	b.shows(`[data-group] .count`, "23", "1")
	// A message replaces the one before, so all are collected.
	eval[bool](b, `window.told = '', new MutationObserver(() => (told += said.textContent))
		.observe(said, { childList: true, characterData: true, subtree: true }), true`)
	b.says(`[data-error]`, "asked to fail")
	b.says(`[data-error] details pre`, "(*talker).talk")
	b.look("errors")

	b.click(`[data-group] a[href^="#letters"]`)
	b.says(`h1`, "23 dead letters")
	b.count(`[data-letter]`, 20)
	b.says(`[data-letter]`, "Guild 0")
	b.look("letters")
	b.click(`a[rel=next]`)
	b.count(`[data-letter]`, 3)

	b.click(`[data-letter] a`)
	b.says(`details pre`, `"content": "!fail"`)
	b.refreshUntil(`[data-story] .verdict.error`)
	b.look("letter")
	b.click(`.heading [data-drop]`)
	b.click(`dialog button:not(.main)`)
	b.click(`.heading [data-drop]`)
	b.click(`dialog button.main`)
	b.until(`told.includes('Dropped')`) // this would fail if Cancel had dropped it
	b.says(`main`, "There is no such dead letter")

	b.click(`nav a[href="#errors"]`)
	b.shows(`[data-group] .count`, "22", "1")
	b.click(`[data-group]:last-child [data-drop]`)
	b.click(`dialog button.main`)
	b.shows(`[data-group] .count`, "22")
	eval[bool](b, `performance.clearResourceTimings(), true`)
	b.click(`[data-group] [data-retry]`)
	b.click(`dialog button.main`)
	b.until(`told.includes('Retried 22 events.')`)
	b.until(`performance.getEntriesByType('resource').filter((e) => e.name.includes('/retry')).length === 1`)

	b.click(`nav a[href="#bot"]`)
	b.says(`[data-schedule=tick]`, "last run")
	b.says(`[data-schedule=tick]`, "next")
	b.look("schedules")
	b.click(`[data-schedule=tick] a`)
	b.refreshUntil(`[data-story]`)
	b.look("schedule")
}
