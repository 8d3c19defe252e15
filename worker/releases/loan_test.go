//go:build unix

package releases

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// commit has the cluster replicate these files, at paths that the node's own flags needn't name.
func (b *bed) commit(fs files, paths ...string) {
	b.deploy(bot, plain)
	b.serve()
	cut := fsm.WriteFiles{Bot: "b", To: fsm.ToFiles, ID: 1, Claim: 1, Paths: paths}
	readRev := func(bot *fsm.Bot) { cut.Rev = bot.Files.Rev }
	b.in.withBot(readRev)
	b.node.Must(b, &fsm.ClaimFiles{Bot: "b", Node: b.node.Self(), Rev: cut.Rev, Claim: cut.Claim})
	b.in.withBot(readRev)
	for write := range cut.Commands(files{}.set(), fs.set()) {
		b.node.Must(b, write)
	}
}

// expectNowhere fails if a file in the node's store has a text.
func (b *bed) expectNowhere(text string) {
	b.Helper()
	b.stop()
	b.must(walk(b.in.store.dir, func(name string, _ fs.DirEntry) error {
		if strings.Contains(read(b.in.store.dir, name), text) {
			b.Errorf("%s has %q", name, text)
		}
		return nil
	}))
}

func TestInstallsAndBuildsReadTheBotsFiles(t *testing.T) {
	b := newBed(t)
	b.commit(files{
		".env": "A=s3cret-of-env", "conf/db.yml": "password: s3cret-of-yaml", "conf/link": "->" + b.home,
		"conf/large.db": strings.Repeat("x", maxLentFile+1),
	}, ".env", "conf", "removed.json")
	b.write(b.home, "elsewhere/config.json", `{"botToken": "s3cret-of-json", "prefix": "please"}`)
	b.must(os.Symlink("elsewhere/config.json", filepath.Join(b.home, "config.json")))
	for name, text := range map[string]string{
		".npmrc": "//host/:_authToken=s3cret-of-npmrc", "token.txt": "s3cret-of-text", "data/new.txt": "uncommitted",
		".env": "A=outdated", "removed.json": "outdated", "words.txt": "outdated", "old.js": "", "yarn.lock": "",
	} {
		b.write(b.home, name, text)
	}
	b.tool("npm", installs+`cut -d= -f2 .npmrc .env`)
	number := b.send(files{"package.json": manifest, "words.txt": "deployed"}, fsm.ReleaseInfo{
		Build: `cut -d'"' -f4,8 config.json; cut -d' ' -f2 conf/db.yml; cat token.txt; echo
			cat .env words.txt data/new.txt >"$H/read"
			for f in conf/* *.js *.lock removed*; do test ! -e $f || echo $f; done >"$H/listed"`,
	})
	dir := b.place(number).Dir
	b.expect(b.home, files{"read": "A=s3cret-of-envdeployeduncommitted", "listed": "conf/db.yml"})
	b.expect(dir, files{"words.txt": "deployed"})
	output := b.in.view().installs[number].Output
	if strings.Contains(output, "s3cret") || !strings.Contains(output, "please") || strings.Contains(output, "effect") {
		t.Error(output)
	}
	b.expectNowhere("s3cret")
}

func TestABuildThatWritesTheBotsFilesIsTold(t *testing.T) {
	b := newBed(t)
	b.commit(files{"data/bot.db": "rows"}, "data")
	b.write(b.home, "xp.db", "rows")
	for build, want := range map[string]string{
		"echo migrated >data/bot.db":          `"data/bot.db"`,
		"echo migrated >data/new.db":          `"data/new.db"`,
		"echo migrated | tee xp.db-wal xp.db": `"xp.db"`,
		"rm -r data xp.db":                    `"data/bot.db" and 1 other file`,
	} {
		got := b.await(b.send(bot, fsm.ReleaseInfo{Build: build}), fsm.InstallDone)
		if !strings.Contains(got.Output, "writing "+want+" has had no effect") {
			t.Errorf("%s: %s", build, got.Output)
		}
		dir := b.place(b.in.view().current.Number).Dir
		b.expect(dir, files{"data/bot.db": "", "data/new.db": "", "xp.db": "", "xp.db-wal": ""})
	}
	b.expect(b.home, files{"xp.db": "rows"})
}

func TestOnlyTheBotsSettingsForInstallsCountForReuse(t *testing.T) {
	b := newBed(t)
	b.tool("npm", installs)
	b.write(b.home, "installs", "")
	for _, tt := range []struct{ name, text, want string }{
		{".npmrc", "registry=one", "x"},
		{"xp.json", "{}", "x"},
		{".env", "A=1", "x"},
		{".npmrc", "registry=two", "xx"},
	} {
		b.write(b.home, tt.name, tt.text)
		b.deploy(files{"package.json": manifest}, plain)
		b.expect(b.home, files{"installs": tt.want})
	}
}

func TestAFailedBuildNamesTheFilesThatWereTooLarge(t *testing.T) {
	b := newBed(t)
	b.commit(files{"data/bot.db": strings.Repeat("x", maxLentFile+1), ".env": "A=s3cret"}, "data", ".env")
	got := b.await(b.send(bot, fsm.ReleaseInfo{Build: "cat data/bot.db"}), fsm.InstallFailed)
	if !strings.Contains(got.Output, `couldn't read "data/bot.db"`) {
		t.Error(got.Output)
	}
	b.expectNowhere("s3cret")
}
