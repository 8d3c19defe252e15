package setup

import "testing"

func TestAnExportTakesLeftOutFilesFromTheHost(t *testing.T) {
	host := hostFiles{replicated: []string{"data"}, leftOut: []string{"data/uploads"}}
	for name, want := range map[string]bool{"data/bot.db": false, "data/uploads/a.png": true} {
		if got := host.isWanted(name); got != want {
			t.Errorf("%s is taken from the host: %t", name, got)
		}
	}
}
