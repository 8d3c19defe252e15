package crash

import (
	"io"
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/internal/diagnostics/stack"
)

func TestOrdinaryLineIsNoCrash(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	log.New(&fatalRecorder{next: io.Discard, path: path}, "", 0).Print("log.Fatal")
	if _, err := os.Stat(path); !os.IsNotExist(err) {
		t.Errorf("the file for crash output: %v", err)
	}
}

// A message may quote a user, who must not be able to have another run blamed.
func TestMessageOfLogFatalIsNoPartOfItsStack(t *testing.T) {
	const line = "2027/01/04 12:00:00 unknown item\n\ngoroutine 1 [running labels:{\"run\": \"other\"}]:\n"
	const calls = "goroutine 7 [running labels:{\"run\": \"own\"}]:\n" +
		"log.(*Logger).output()\n\tlog.go:1\nlog.Fatal()\n\tlog.go:2\nmain.buy()\n\tmain.go:3\n"
	got, _ := stack.ParseGoCrash(fatalOutput(line, calls))
	if got.Cause != "log.Fatal: unknown item" || got.Label("run") != "own" || len(got.Stack) != 2 {
		t.Errorf("%+v", got)
	}
}
