package folder

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

const copyWarns = "cat warns.json > data/warns.json"

func TestAReleaseThatLacksAFileWhichTheBotHasChanged(t *testing.T) {
	const others = " bot.js=2 words.json=w bot.log=empty db/a.json=a db/b.json=b"
	for name, tt := range map[string]struct {
		files string
		flags fsm.WriteFiles
		says  string // "" if the deploy goes ahead
	}{
		"moved":             {files: "data/warns.json=blank" + others, says: "--migrate '" + copyWarns + "'; "},
		"moved and changed": {files: "data/warns.json=other" + others, says: copyWarns},
		"moved and ignored": {files: "data/warns.json=blank .gitignore=warns.json" + others, says: copyWarns},
		"renamed":           {files: "strikes.json=blank" + others, says: "'cat warns.json > strikes.json'"},
		"deleted":           {files: others, says: `"warns.json", which this release removes`},
		"now a folder":      {files: "warns.json/a=x" + others, says: "removes"},
		"a folder is moved": {
			files: "warns.json=blank store/a.json=a store/b.json=b",
			says:  "'cat db/a.json > store/a.json && cat db/b.json > store/b.json'",
		},
		"another is replaced": {
			files: "db/a.json=other db/b.json=b",
			says:  `The release also removes the changed "warns.json"`,
		},
		"another migration": {files: others, flags: fsm.WriteFiles{Migrate: "npm run migrate"}, says: "removes"},

		"with the cure":         {files: "data/warns.json=blank" + others, flags: fsm.WriteFiles{Migrate: copyWarns}},
		"with --leave-files":    {files: others, flags: fsm.WriteFiles{Release: fsm.ReleaseInfo{LeavesFiles: true}}},
		"taken out of git":      {files: ".gitignore=/warns.json" + others},
		"now a template":        {files: ".gitignore=warns.json warns.example.json=blank" + others},
		"its folder is ignored": {files: ".gitignore=db/ warns.json=blank"},
		"ignored in its folder": {files: "db/.gitignore=*.json warns.json=blank"},
		"no data is removed":    {files: "warns.json=blank db/a.json=a db/b.json=b"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, "")
			b.deploy("warns.json=blank" + others)
			dir, _ := b.start()
			b.write(dir, "warns.json=five words.json=w bot.log=lines db/a.json=a2 db/b.json=b2")
			got := b.send(tt.files, tt.flags)
			if isRefused := got.State == fsm.InstallRefused; isRefused != (tt.says != "") {
				t.Errorf("the install is %s: %s", got.State, got.Why)
			}
			if !strings.Contains(got.Why, tt.says) {
				t.Errorf("want %q in: %s", tt.says, got.Why)
			}
		})
	}
}

func TestAFileThatIsTakenOutOfGitStaysTheBots(t *testing.T) {
	b := newBed(t, "")
	b.deploy("bot.js=1 warns.json=blank")
	dir, end := b.start()
	b.write(dir, "warns.json=five")
	b.deploy("bot.js=2 .gitignore=warns.json")
	end()
	dir, _ = b.start()
	b.has(dir, "bot.js=2 warns.json=five")
}

func TestARollbackOverAMove(t *testing.T) {
	b := newBed(t, "")
	b.deploy("bot.js=1 warns.json=blank")
	dir, end := b.start()
	b.write(dir, "warns.json=five")
	b.send("bot.js=2 data/warns.json=blank", fsm.WriteFiles{Release: fsm.ReleaseInfo{LeavesFiles: true}})
	end()
	dir, end = b.start()
	b.write(dir, "data/warns.json=six")
	b.rollBack(1)
	end()
	dir, _ = b.start()
	b.has(dir, "bot.js=1 warns.json=five data/warns.json=six")

	const again = "bot.js=3 data/warns.json=blank"
	if got := b.send(again, fsm.WriteFiles{}); !strings.Contains(got.Why, copyWarns+"', which replaces") {
		t.Errorf("the same move again: %+v", got)
	}
	if got := b.send(again, fsm.WriteFiles{Migrate: copyWarns}); got.State != fsm.InstallDone {
		t.Errorf("with the cure: %+v", got)
	}
}

func TestTheDatabaseOfAFailedFirstStartHidesNoOther(t *testing.T) {
	b := newBed(t, "")
	b.deploy("bot.js=1")
	b.endCopies()
	b.offer()
	at := b.place()
	run, err := b.folder.Open(t.Context(), at)
	b.must(err)
	b.write(at.Dir, "main.db=empty")
	run.Close(t.Context(), false)
	b.cluster.Must(b, &fsm.UpdateCopy{
		ConsumerRef: consumer, ID: b.copies()[0].ID, State: fsm.CopyGone, Failed: true, Why: "no such table",
	})
	b.offer()
	if current := b.releases().Current; current != 0 {
		t.Fatalf("release %d is current", current)
	}

	for range 2 { // the refused release isn't what the next one is compared with
		got := b.send("bot.js=1 main.db=full", fsm.WriteFiles{})
		if got.State != fsm.InstallRefused || !strings.Contains(got.Why, "botnode files put") {
			t.Fatalf("the install is %s: %s", got.State, got.Why)
		}
	}
	b.send("bot.js=1 main.db=full", fsm.WriteFiles{Release: fsm.ReleaseInfo{LeavesFiles: true}})
	dir, _ := b.start()
	b.has(dir, "main.db=full")
}
