package browser

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	phoneWidth  = 360
	phoneHeight = 780
)

// buildSite returns the folder of the manual's site.
func buildSite(t *testing.T) string {
	t.Helper()
	const cannotRunHere = 77
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "../../tools/site/build", "--site-dir", dir).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == cannotRunHere {
		t.Skip(string(out))
	}
	if err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return dir
}

func TestSite(t *testing.T) {
	t.Parallel()
	dir := buildSite(t)
	server := httptest.NewServer(http.StripPrefix("/botnode", http.FileServer(http.Dir(dir))))
	t.Cleanup(server.Close)
	site := server.URL + "/botnode/" // as at GitHub Pages

	t.Run("search", func(t *testing.T) { searchAnswersQuestions(open(t), site) })
	t.Run("search without a server", func(t *testing.T) {
		b := open(t)
		b.visit("file://" + filepath.ToSlash(dir) + "/docs/setup.html")
		b.searchFinds("restore a backup", "recovery.html#restore-a-backup")
	})
	t.Run("result on the same page, on a phone", func(t *testing.T) { resultScrollsOnAPhone(open(t), site) })
	t.Run("pages", func(t *testing.T) { pagesFitAPhone(open(t), site, os.DirFS(dir)) })
	t.Run("links and code", func(t *testing.T) {
		b := open(t)
		b.visit(site + "docs/handlers.html")
		b.see(`article a[href="https://github.com/botnode/botnode/blob/HEAD/examples/guildbot"]`)
		b.see(`article a[href^="../index.html"]`)
		b.see(`article pre button[data-clipboard-target]`)
		b.says(`.md-nav--primary label`, "Operate a cluster")
	})
}

// searchFinds types a question into the search, and waits until one of the first three pages in the results is want.
func (b *tab) searchFinds(question, want string) {
	b.t.Helper()
	b.until(`!document.querySelector('.md-search-result__meta').textContent.includes('Initializing')`)
	eval[bool](b, fmt.Sprintf(`(() => {
		const box = document.forms.search.query;
		box.focus();
		box.value = %q;
		return box.dispatchEvent(new KeyboardEvent('keyup'));
	})()`, question))
	b.until(fmt.Sprintf(`[...document.querySelectorAll('.md-search-result__item')].slice(0, 3)
		.some((page) => page.querySelector('a[href*="/%s"]'))`, want))
}

func searchAnswersQuestions(b *tab, site string) {
	b.visit(site)
	for _, c := range []struct{ question, answer string }{
		{"How do I roll back a deploy?", "deploy.html"},
		{"which ports does the firewall need", "security.html#ports"},
		{"set environment variables", "day-to-day.html#environment-variables"},
		{"disk_low", "errors.html#disk_low"},
		{"--worker-overlap", "reference.html#--worker-overlap"},
		{"uninst", "machines.html#uninstall"},
		{"view logs", "day-to-day.html#read-the-bots-output"},
		{"update .env", "day-to-day.html#change-a-secret"},
		{"change the token", "day-to-day.html#after-you-reset-the-discord-token"},
		{"vps", "sizing.html"},
		{"database too big", "files.html#when-replication-stops"},
		{"sudo without a password", "setup.html#what-you-need"},
		{"go back to pm2", "machines.html#uninstall"},
		{"undo a deploy", "deploy.html#roll-back"},
		{"restore sqlite file from backup", "files.html#get-earlier-files-back"},
		{"give a friend access to one bot", "project.html#let-a-friend-deploy"},
		{"two bots on the same server", "machines.html#several-bots"},
		{"stop old bot running twice", "setup.html#move-a-bot-that-runs-on-a-server"},
		{"lost quorum", "recovery.html"},
	} {
		b.searchFinds(c.question, c.answer)
	}
	b.says(`.md-search-result__article--document`, "Backup and recovery")
	// The contributors' pages say much more about the last question.
	const forContributors = `a[href*="/design/"], a[href*="/ARCHITECTURE."], a[href*="/CONTRIBUTING."]`
	b.count(`.md-search-result :is(`+forContributors+`)`, 0)
}

func resultScrollsOnAPhone(b *tab, site string) {
	run(b, "a phone's size", chromedp.EmulateViewport(phoneWidth, phoneHeight))
	b.visit(site + "docs/machines.html")
	eval[bool](b, `(scrollTo(0, 500), true)`)
	b.click(`label[for="__search"].md-header__button`)
	b.see(`body[data-md-state="lock"]`)
	b.searchFinds("uninstall", "machines.html#uninstall")
	b.click(`.md-search-result a[href*="machines.html#uninstall"]`)
	b.see(`body:not([data-md-state="lock"])`)
	b.until(`Math.abs(document.getElementById('uninstall').getBoundingClientRect().top) < innerHeight / 4`)
}

// pagesFitAPhone also checks that no page loads anything from another host.
func pagesFitAPhone(b *tab, site string, files fs.FS) {
	run(b, "a phone's size", chromedp.EmulateViewport(phoneWidth, phoneHeight))
	pages, _ := fs.Glob(files, "docs/*.html") // the pattern is valid
	if len(pages) < 30 {
		b.t.Fatalf("the site has only the pages %v", pages)
	}
	for _, page := range append(pages, "index.html", "CHANGELOG.html", "docs/design/index.html") {
		b.visit(site + page)
		if width := eval[int](b, `document.documentElement.scrollWidth`); width > phoneWidth {
			b.t.Errorf("%s is %d pixels wide on a screen of %d", page, width, phoneWidth)
		}
		// The browser lists a request that has failed too, as each would on a machine without a network.
		for _, address := range eval[[]string](b, `performance.getEntriesByType('resource').map((r) => r.name)`) {
			if !strings.HasPrefix(address, site) {
				b.t.Errorf("%s loads %s", page, address)
			}
		}
	}
}
