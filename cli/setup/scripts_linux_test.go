package setup

import (
	"os/exec"
	"strings"
	"testing"
)

func TestNoDatabaseIsFetchedWithoutTheWALBehindItsLink(t *testing.T) {
	const linked = "mkdir real; echo rows >real/bot.db; echo more >real/bot.db-wal; ln -s real/bot.db .\n"
	for prepare, wantsError := range map[string]bool{linked: true, linked + "ln -s real/bot.db-wal .\n": false} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", prepare+script("links", "fetch"), "sh", ".", "bot.db", "bot.db-wal")
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		if (err != nil) != wantsError || strings.Contains(string(out), "real/bot.db-wal;") != wantsError {
			t.Errorf("after %q: %v, %q", prepare, err, out)
		}
	}
}
