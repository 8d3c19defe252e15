package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestStartWithFiles(t *testing.T) {
	bot, err := filepath.Abs("testdata/bot.py")
	if err != nil {
		t.Fatal(err)
	}
	python, discord := testproc.DiscordPy(t), simulated(t)
	t.Chdir(t.TempDir())
	joe := startNode(t, withToken, discord, "joe", "--bootstrap", "--files", "data", "--",
		"sh", "-c", `echo 1 >data/written && exec "$@"`, "sh", python, bot)
	joe.must("wait", "--for", "worker", "--timeout", "1m")
	joe.must("wait", "--for", "ready", "--timeout", "1m")
	wait.Until(t, "the file is committed", func() bool {
		return strings.Contains(joe.must("files", "list"), "data/written")
	})
	finishes(t, discord, joe, joe.terminate)
	if log := joe.log.String(); strings.Contains(log, `"code":"files_`) {
		t.Error(log)
	}
}
