package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// shop is a cluster that runs the second release of testdata/shop.py, and its owner's browser.
type shop struct {
	cluster
	b      *tab
	tokens map[string]string // by right
}

func newShop(t *testing.T) shop {
	s := shop{newCluster(t, testcluster.FewGuilds(1)), open(t), make(map[string]string)}
	n := s.New("joe", "--bootstrap", "--accept-deploys", "--", testproc.DiscordPy(t), "shop.py")
	n.Home = t.TempDir()
	s.Launch(n)
	s.WaitServing("joe")
	s.OK("joe", "wait", "--for", "ready")
	for _, right := range []string{"admin", "read", "deploy"} {
		file := filepath.Join(s.Dir, right)
		s.OK("joe", "admin-token", "create", right, "--right", right, "--out", file)
		s.tokens[right] = strings.TrimSpace(s.contents(file))
		s.Admin = s.tokens["admin"]
	}
	s.Admin = s.tokens["deploy"]
	dir := t.TempDir()
	for _, name := range []string{"first", "second"} {
		code := strings.Replace(s.contents("testdata/shop.py"), "unnamed", name, 1)
		s.Must(os.WriteFile(filepath.Join(dir, "shop.py"), []byte(code), 0o644))
		s.OK("joe", "deploy", dir)
	}
	s.b.visit(s.url("joe"))
	return s
}

func (s shop) contents(file string) string {
	text, err := os.ReadFile(file)
	s.Must(err)
	return string(text)
}

func (s shop) logIn(right string) {
	s.b.see(`input[type=password]`)
	run(s.b, "the token", chromedp.SendKeys(chromedp.CSS(`input[type=password]`), s.tokens[right]))
	s.b.click(`.login button`)
	s.b.see(`[data-right=` + right + `]`)
}

func (s shop) switchTo(right string) {
	s.b.click(`.via button`)
	s.logIn(right)
}

func (s shop) use(command string) {
	_, err := s.Sim.Interact(sim.Interact{Name: command})
	s.Must(err)
}

// confirm presses a button, and answers its question with yes.
func (s shop) confirm(selector string) {
	s.b.click(selector)
	s.b.click(`dialog button.main`)
}

func TestOwnerOfAWorker(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.use("balance")
	s.use("buy")
	s.logIn("read")
	s.seesHisBotFirst()
	s.switchTo("admin")
	s.seesMemoryAndCPU()
	s.readsHisBotsName()
	s.asksForTheStore()
	s.seesCommandsAndErrors()
	s.findsWhatThePageShows()
	s.followsTheOutput()
	s.isOfferedRollbacksByARelay()
	s.switchTo("deploy")
	s.rollsBack()
	s.stopsAndResumes()
	s.restartsAPart()
}

func TestOwnerLooksForACommandThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.logIn("read")
	s.search("/haggle")
	s.b.says(`main`, "Nothing has this name")
	s.use("haggle")
	wait.For(t, "the same search finds the command", func() error {
		isFound := eval[bool](s.b, `document.querySelector('[data-match=command]') !== null`)
		s.search("/haggle")
		return wait.That(isFound, "not yet")
	})
	s.b.click(`nav a[href="#bot"]`)
	s.b.shows(`[data-command=haggle] .bad`, "1 unanswered")
}

func (s shop) restartsAPart() {
	s.Admin = s.tokens["admin"]
	s.OK("joe", "config", "set", "worker_parts=1")
	s.b.says(`[data-part="0"]`, "active")
	s.b.look("owner-parts")
	s.confirm(`[data-part="0"] button`)
	s.b.says(`#said`, "Part 0 has restarted")
	wait.For(s.T, "the part has restarted", func() error {
		logs := s.OK("joe", "logs")
		return wait.That(strings.Contains(logs, "part 0 has stopped for a restart"), "%s", logs)
	})
}

func (s shop) seesHisBotFirst() {
	b := s.b
	b.says(`.view > :first-child h1`, "is up on joe")
	b.shows(`[data-figure=release] b`, "2")
	b.says(`[data-figure=memory] b`, "MiB")
	b.says(`[data-figure=cpu] b`, "%")
	b.shows(`[data-figure=errors] b`, "1")
	b.count(`[data-release]`, 2)
	b.count(`[data-release] button, [data-action]`, 0)
}

func (s shop) seesMemoryAndCPU() {
	b := s.b
	s.Admin = s.tokens["admin"]
	s.OK("joe", "config", "set", "worker_max_memory=200MiB")
	for _, span := range []string{"day", "hour"} {
		b.click(`.usage a[href$="span=` + span + `"]`)
		b.count(`[data-chart=memory_bytes] rect`, map[string]int{"day": 96, "hour": 60}[span])
		b.says(`[data-chart=memory_bytes] b`, "MiB")
		b.says(`[data-chart=cpu_percent] b`, "%")
	}
	b.says(`[data-chart=memory_bytes] small`, "limit 200 MiB")
	b.see(`[data-chart=memory_bytes] line.limit`)
	b.says(`.usage .marks [data-mark=deployed]`, "was deployed")
	b.until(`document.querySelector('[data-chart=memory_bytes] .dot.deployed').y2.baseVal.value < 0`) // above the data
	b.look("owner-marks")
}

// readsHisBotsName causes a problem whose message names the bot.
func (s shop) readsHisBotsName() {
	s.OK("joe", "config", "set", "placement=prefer:joe,nobody")
	st, err := s.StatusAt("joe")
	s.Must(err)
	s.b.says(`[data-code=placement_unknown_node]`, "placement of "+st.Bots[0].UserName+" lists")
	s.OK("joe", "config", "set", "placement=spread")
}

func (s shop) asksForTheStore() {
	const (
		store  = `nav a[href="#store"]`
		timers = `[...document.querySelectorAll('h2')].some((e) => e.textContent === 'Timers')`
	)
	b := s.b
	eval[string](b, `location.hash = '#store'`)
	b.see(store + `[aria-current]`)
	b.click(`nav a[href="#bot"]`)
	b.says(`h2`, "Limits")
	b.count(store, 0)
	b.until(`!` + timers)
	b.click(`.advanced input`)
	b.visit(s.url("joe") + "/?again#bot")
	b.see(store)
	b.until(timers)
	b.click(`.advanced input:checked`)
	b.count(store, 0)
}

func TestOwnerOfAWorkerAsksForMakeLeader(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.Admin = s.tokens["admin"]
	s.Start("mike")
	s.Join("mike", "joe")
	s.logIn("admin")
	s.b.see(`.follower[data-node=mike] button`)
	s.b.says(`.summary .leader`, "The leader is joe")
	s.b.until(`document.querySelector('.summary .leader').getBoundingClientRect().bottom < 500`)
	s.b.click(`[data-node=joe] .acts button`)
	s.b.says(`dialog`, "The bot runs there, and restarts on another node at a quiet moment")
	s.b.click(`dialog button:not(.main)`)
	s.b.count(`[data-node=mike] button:not(.cell)`, 1)
	s.b.click(`.advanced input`)
	s.b.says(`[data-node=mike] button`, "Make leader")
}

func TestOwnerRestartsAWorkerWithoutReleases(t *testing.T) {
	t.Parallel()
	s := shop{cluster: newCluster(t, testcluster.FewGuilds(1)), b: open(t)}
	n := s.New("joe", "--bootstrap", "--", testproc.DiscordPy(t), "shop.py")
	n.Home = t.TempDir()
	s.Must(os.WriteFile(filepath.Join(n.Home, "shop.py"), []byte(s.contents("testdata/shop.py")), 0o644))
	s.Launch(n)
	s.WaitServing("joe")
	s.OK("joe", "wait", "--for", "worker")
	s.b.visit(s.url("joe"))
	s.confirm(`[data-action=restart]`)
	s.b.says(`#said`, "The bot has restarted")
	s.b.says(`.timeline`, "The bot was restarted, and runs on joe")
}

func (s shop) seesCommandsAndErrors() {
	b := s.b
	b.click(`nav a[href="#errors"]`)
	b.says(`[data-kind=caught] .tag`, "caught")
	b.look("owner-errors")
	b.click(`nav a[href="#bot"]`)
	b.shows(`[data-command=buy] .bad`, "1")
	b.see(`[data-command=balance]`)
	b.until(`[...document.querySelectorAll('figcaption b')].filter((e) => parseFloat(e.textContent) > 0).length === 4`)
	b.look("owner-bot")
}

func (s shop) followsTheOutput() {
	b := s.b
	b.click(`nav a[href="#output"]`)
	b.says(`[data-stream=stdout]`, "the first release opens")
	b.says(`[data-stream=stderr]`, "KeyError")
	b.see(`[data-stream=botnode]`)
	b.look("owner-output")
	s.staysWhereTheReaderIs()
	run(b, "a filter", chromedp.SendKeys(chromedp.CSS(`.output input`), "</U> (GOLD"))
	b.click(`.output button`)
	b.count(`.lines li:not(.around)`, 3)
	s.use("balance")
	b.count(`.lines li:not(.around)`, 4)
	b.says(`.lines samp`, "<u>alice</u>")
	eval[string](b, `location.hash = '#output?filter=KeyError:'`)
	b.says(`.lines .around`, "Traceback")

	s.use("stock")
	eval[string](b, `location.hash = '#output?again'`)
	b.says(`.lines li:last-child`, "item 699")
	b.visit(s.url("joe") + "/?anew#output")
	b.says(`.output .facts`, "the newest 300 lines")
	b.click(`.output .facts a`)
	b.says(`.lines samp`, "the first release opens")
	b.count(`.output .facts`, 0)
}

func (s shop) search(text string) {
	eval[bool](s.b, fmt.Sprintf(`(document.querySelector('#top input').value = %q, true)`, text))
	eval[bool](s.b, `(document.querySelector('#top form').requestSubmit(), true)`)
}

func (s shop) findsWhatThePageShows() {
	b := s.b
	b.click(`nav a[href="#errors"]`)
	b.see(`[data-error]`)
	s.search(eval[string](b, `document.querySelector('[data-error]').dataset.error`))
	b.says(`h1`, "Error")
	b.says(`[data-error]`, "KeyError")
	s.search("/balance")
	b.says(`[data-match=command]`, "balance")
	s.search("/stock")
	b.says(`main`, "Nothing has this name")
}

// staysWhereTheReaderIs checks that the view follows new lines, except while the reader has scrolled up.
func (s shop) staysWhereTheReaderIs() {
	const (
		box      = `document.querySelector('.lines')`
		edges    = `.getBoundingClientRect()`
		balances = box + `.textContent.split('balance of').length - 1`
		firstTop = `Math.round(` + box + `.querySelector('li')` + edges + `.top)`
		below    = `(` + box + `.querySelector('ol')` + edges + `.bottom - ` + box + edges + `.bottom)`
	)
	b := s.b
	s.use("balance")
	b.until(balances + ` === 2 && Math.abs(` + below + `) < 2`)
	eval[bool](b, `(`+box+`.scrollBy(0, -300), true)`)
	before := eval[int](b, firstTop)
	s.use("balance")
	b.until(balances + ` === 3`)
	b.until(fmt.Sprintf("Math.abs(%s - (%d)) < 2 && %s > 300", firstTop, before, below))
}

// isOfferedRollbacksByARelay stands in for `botnode console`, which tells the page with a header.
func (s shop) isOfferedRollbacksByARelay() {
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Nodes["joe"].HTTP})
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Botnode-May-Roll-Back", "true")
		node.ServeHTTP(w, r)
	}))
	defer relay.Close()
	s.b.visit(relay.URL)
	s.logIn("admin")
	s.b.says(`[data-release="1"] button`, "Roll back")
	s.b.visit(s.url("joe"))
	s.b.says(`.facts`, "To roll back here")
}

func (s shop) rollsBack() {
	b := s.b
	b.click(`nav a[href="#now"]`)
	b.see(`[data-command=buy]`)
	b.count(`[data-release] button`, 1)
	b.look("owner-now")
	b.shoot("console-worker", 1200, 950, "light")
	s.confirm(`[data-release="1"] button`)
	b.shows(`[data-figure=release] b`, "1")
	b.says(`#said`, "The bot runs release 1")
	b.see(`[data-kind=rolled_back]`)
}

func (s shop) stopsAndResumes() {
	b := s.b
	s.confirm(`[data-action=stop]`)
	b.says(`[data-bot=stopped] [data-stop]`, "by deploy")
	b.says(`[data-health=ok]`, "Stopped")
	b.says(`.timeline`, "The bot was stopped")
	b.look("owner-stopped")
	s.confirm(`[data-action=resume]`)
	b.see(`[data-bot=up]`)
	s.confirm(`[data-action=restart]`)
	b.says(`#said`, "The bot has restarted")
	b.says(`.timeline`, "Release 1 was restarted")
}
