package browser

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// findBrowser returns the program of a browser, "" if there is none. BOTNODE_BROWSER names one.
func findBrowser() string {
	for _, name := range []string{os.Getenv("BOTNODE_BROWSER"), "chromium", "chromium-browser", "google-chrome", "chrome"} {
		if path, err := exec.LookPath(name); name != "" && err == nil {
			return path
		}
	}
	return ""
}

// tab is a page of a browser of its own.
type tab struct {
	t   *testing.T
	ctx context.Context
}

// open starts a browser. An exception in a page, and what a policy has refused, fail the test.
func open(t *testing.T) *tab {
	t.Helper()
	path := findBrowser()
	if path == "" {
		t.Skip("no Chromium is here: install it, or name one in BOTNODE_BROWSER")
	}
	o := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.UserDataDir(t.TempDir()),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.WSURLReadTimeout(time.Minute))
	if os.Geteuid() == 0 {
		o = append(o, chromedp.NoSandbox) // Chromium wants it so
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), o...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx, chromedp.WithListener(func(ev any) {
		if e, ok := ev.(*runtime.EventExceptionThrown); ok {
			t.Errorf("in the page: %s %+v", e.ExceptionDetails.Text, e.ExceptionDetails.Exception)
		}
	}))
	t.Cleanup(cancel)
	// The browser lives as long as the context of the first action.
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	return &tab{t, ctx}
}

// run does something in a tab within a bound, and returns what came of it.
func run[T any](b *tab, what string, a chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	out, err := chromedp.Run(ctx, a)
	if err != nil {
		late, cancel := context.WithTimeout(b.ctx, 5*time.Second)
		defer cancel()
		text, _ := chromedp.Run(late, chromedp.Evaluate[string](`document.body.innerText`))
		b.t.Fatalf("%s: %v; the page shows:\n%s", what, err, text)
	}
	return out
}

func (b *tab) visit(url string) { run(b, url, chromedp.Navigate(url)) }

// see waits until the page has an element.
func (b *tab) see(selector string) {
	b.t.Helper()
	b.until(`document.querySelector(` + "`" + selector + "`" + `) !== null`)
}

// until waits until an expression is true. The page may go to another node meanwhile.
func (b *tab) until(expression string) {
	b.t.Helper()
	err := wait.Try(wait.Patience, func() error {
		ctx, cancel := context.WithTimeout(b.ctx, 5*time.Second)
		defer cancel()
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](expression))
		return cmp.Or(err, wait.That(ok, "it is false"))
	})
	if err != nil {
		b.t.Fatalf("never %s (%v); the page shows:\n%s", expression, err, eval[string](b, `document.body.innerText`))
	}
}

func (b *tab) text(selector string) string {
	b.t.Helper()
	return run(b, selector, chromedp.Text(chromedp.CSS(selector)))
}

// click clicks an element once it is visible. A click at its coordinates would miss when an answer moves the element.
func (b *tab) click(selector string) {
	b.t.Helper()
	element := fmt.Sprintf("document.querySelector(%q)", selector)
	visible := element + `?.checkVisibility() === true`
	for clicked := false; !clicked; { // a redraw may take the element away between the two steps
		b.until(visible)
		clicked = eval[bool](b, visible+` && (`+element+`.click(), true)`)
	}
}

// eval returns what an expression gives.
func eval[T any](b *tab, expression string) T {
	b.t.Helper()
	return run(b, expression, chromedp.Evaluate[T](expression))
}

// shoot writes a picture of the page in a size, and in light or dark colours, to the folder that
// BOTNODE_PICTURES names, if there is one.
func (b *tab) shoot(name string, width, height int64, scheme string) {
	b.t.Helper()
	dir := os.Getenv("BOTNODE_PICTURES")
	if dir == "" {
		return
	}
	run(b, "the size", chromedp.EmulateViewport(width, height, chromedp.EmulateScale(1.5)))
	run(b, "the colours", func(ctx context.Context, t *chromedp.Target) (cdp.Empty, error) {
		return chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
	})
	png := run(b, "a picture", chromedp.CaptureScreenshot())
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644); err != nil {
		b.t.Fatal(err)
	}
	run(b, "the size before", chromedp.ResetViewport())
}

// says waits until an element of a selector contains a text.
func (b *tab) says(selector, text string) {
	b.t.Helper()
	b.until(fmt.Sprintf("[...document.querySelectorAll(%q)].some((e) => e.textContent.includes(%q))", selector, text))
}

// count waits until a selector has n elements.
func (b *tab) count(selector string, n int) {
	b.t.Helper()
	b.until(fmt.Sprintf("document.querySelectorAll(%q).length === %d", selector, n))
}

// look checks that the page fits a phone's width, and shoots it for a desktop and a phone.
func (b *tab) look(name string) {
	b.t.Helper()
	run(b, "a phone's size", chromedp.EmulateViewport(360, 780))
	if width := eval[int](b, `document.documentElement.scrollWidth`); width > 360 {
		b.t.Errorf("%s is %d pixels wide on a screen of 360", name, width)
	}
	run(b, "the size before", chromedp.ResetViewport())
	b.shoot(name, 1200, 860, "light")
	b.shoot(name+"-phone", 390, 1100, "dark")
}
