package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// promptBed is a command at a real pseudo-terminal, with a stub of a node.
type promptBed struct {
	*testing.T
	keyboard *os.File
	exited   chan int

	mu     sync.Mutex // guards what follows
	screen strings.Builder
	stored []string
}

func atPrompt(t *testing.T, line string) *promptBed {
	// It doesn't block, so that Close ends its reader, and with that the prompt's last read.
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(t, err)
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	must(t, err)
	must(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	keyboard := os.NewFile(uintptr(fd), "keyboard")
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	b := &promptBed{T: t, keyboard: keyboard, exited: make(chan int, 1)}
	node := httptest.NewServer(b)
	t.Cleanup(func() {
		node.Close()
		_, _ = keyboard.Close(), terminal.Close()
	})
	go func() { _, _ = io.Copy(b, keyboard) }()
	go func() {
		b.exited <- Run(t.Context(), Options{
			Args: append(strings.Fields(line), "--http", node.URL), Stdin: terminal, Stdout: terminal, Stderr: terminal,
			LookupEnv: env(map[string]string{"TERM": "xterm"}),
		})
	}()
	b.shows(remote.MarkPastes)
	b.shows("(hidden): ")
	return b
}

// Write takes what the terminal shows.
func (b *promptBed) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.screen.Write(text)
}

func (b *promptBed) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Set   map[string]string
		Token string
	}
	if json.NewDecoder(r.Body).Decode(&body) == nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.stored = append(b.stored, body.Set["KEY"]+body.Token)
	}
	reply(w, struct{}{})
}

func (b *promptBed) shows(text string) {
	b.Helper()
	wait.For(b, "the screen", func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		return wait.That(strings.Contains(b.screen.String(), text), "no %q in %q", text, b.screen.String())
	})
}

func (b *promptBed) press(keys string) {
	_, err := b.keyboard.WriteString(keys)
	must(b.T, err)
}

// ends wants an exit code and the values that the node has got, and that the terminal hasn't shown the secret.
func (b *promptBed) ends(code int, stored ...string) {
	b.Helper()
	select {
	case got := <-b.exited:
		if got != code {
			b.Errorf("exit code %d, want %d", got, code)
		}
	case <-time.After(wait.Patience):
		b.Fatal("the command doesn't end")
	}
	b.shows(remote.UnmarkPastes)
	b.mu.Lock()
	defer b.mu.Unlock()
	if fmt.Sprintf("%q", b.stored) != fmt.Sprintf("%q", stored) || strings.Contains(b.screen.String(), "s3cret") {
		b.Errorf("the node has got %.200q, want %.200q; the screen has %q", b.stored, stored, b.screen.String())
	}
}

func TestThePromptTakesAllOfAValueOrNothing(t *testing.T) {
	const set, key = "env set KEY", "-----BEGIN\ns3cret\n\n\tx\n-----END"
	sent := strings.ReplaceAll(key, "\n", "\r")
	long := strings.Repeat("s3cret\r", 5000)
	tests := []struct {
		line, keys string
		code       int
		stored     []string
	}{
		{set, "oops\x15s3cret\x1b[Dé\x7f!\r", 0, []string{"s3cret!"}},
		{set, "s3cret\r\n\r", 0, []string{"s3cret"}},
		{set, remote.PasteBegins + sent + "\r" + remote.PasteEnds + "\r", 0, []string{key}},
		{set, sent + "\x04", 0, []string{key}},
		{set, strings.ReplaceAll(key, "\n", "\r\n") + "\r\n\x04", 0, []string{key}},
		{set, long + "\x04", 0, []string{strings.Repeat("s3cret\n", 4999) + "s3cret"}},
		{set, long + long + "\x04", 2, nil},
		{set, sent + "\x03" + sent + "\r", 1, nil},
		{set, sent + "\x04" + sent + "\r", 1, nil},
		{set, "\r", 2, nil},
		{"bot-token set", remote.PasteBegins + "s3cret" + remote.PasteEnds + "\r", 0, []string{"s3cret"}},
		{"bot-token set", sent + "\x04", 2, nil},
	}
	var beds []*promptBed
	for _, tt := range tests { // all at once, since each waits for promptQuiet
		beds = append(beds, atPrompt(t, tt.line))
		beds[len(beds)-1].press(tt.keys)
	}
	for i, tt := range tests {
		beds[i].ends(tt.code, tt.stored...)
	}
}

func TestThePromptOutlastsAPauseInAPaste(t *testing.T) {
	marked, unmarked := atPrompt(t, "env set KEY"), atPrompt(t, "env set KEY")
	marked.press(remote.PasteBegins + "one\rs3cret\r" + remote.PasteEnds[:3])
	unmarked.press("one\rs3cret\r")
	unmarked.shows("press Ctrl-D")
	select {
	case <-marked.exited:
		t.Fatal("the rest of a marked paste would reach the shell")
	case <-unmarked.exited:
		t.Fatal("the rest of a paste without marks would reach the shell")
	case <-time.After(remote.PromptQuiet * 3 / 2):
	}
	marked.press(remote.PasteEnds[3:] + "end\r")
	unmarked.press("end\r\x04")
	for _, b := range []*promptBed{marked, unmarked} {
		b.ends(0, "one\ns3cret\nend")
		b.shows("got 3 lines")
	}
}
