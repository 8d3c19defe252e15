package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestADeploySaysWhichEditsHaveNoEffect(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		t := b.T
		edit := func(files ...string) {
			time.Sleep(time.Second) // on the virtual clock, by which the files get their times too
			writeInto(t, b.dir, files...)
			for _, file := range files {
				name, _, _ := strings.Cut(file, "=")
				b.must(os.Chtimes(filepath.Join(b.dir, name), time.Now(), time.Now()))
			}
		}
		var running uint64
		deploy := func(warnings ...string) {
			t.Helper()
			go b.serves(running+1, running)()
			running++
			code, out, errOut := runOn(t, b.host, "", "deploy", b.dir, "--secrets=false", "--http", b.addr)
			if code != 0 || strings.Count(errOut, "a deploy ") != len(warnings) {
				t.Errorf("release %d: exit code %d, want the warnings %q:\n%s%s", running, code, warnings, out, errOut)
			}
			for _, want := range warnings {
				if !strings.Contains(errOut, want) {
					t.Errorf("release %d: no %q in:\n%s", running, want, errOut)
				}
			}
		}
		const ignored = ".gitignore=config.json\nsettings.yml\n"
		edit(ignored, "config.json=1", "settings.yml=1", "ecosystem.config.js=1")
		b.run("files put config.json --yes --from "+filepath.Join(b.dir, "config.json"), 0)
		deploy()
		edit("config.json=1", "ecosystem.config.js=1")
		deploy()
		edit("config.json=2", "settings.yml=2", "ecosystem.config.js=2")
		deploy("this config.json differs from the cluster's", "`botnode files put settings.yml`",
			"ecosystem.config.js has changed, but")
		deploy()
		edit(ignored+"ecosystem.config.js\n", "config.json=1")
		deploy()
		edit("ecosystem.config.js=3")
		deploy("ecosystem.config.js has changed, but")
	})
}
