//go:build linux

package setup

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// waysToCopy are commands of the laptop, by the programs that they need. Each copies the database $db from the folder
// $dir of the server to the current folder. $disk is where the laptop sees the server's disk.
var waysToCopy = map[string]string{
	"scp":     `scp "root@a:$dir/$db*" .`,
	"cp":      `ssh root@a "rm -rf out; mkdir out; cp $dir/$db* out && tar -c -C out ." >x.tar; tar -xf x.tar`,
	"tar":     `ssh root@a "cd $dir && tar -ch $db*" >x.tar; tar -xf x.tar`,
	"rsync":   `rsync -L "$disk$dir/$db"* .`,
	"sqlite3": `ssh root@a "sqlite3 $dir/$db '.backup out.db' && cat out.db && rm out.db" >$db`,
}

// databaseNames returns a name for each kind of database, which tells testdata/databases/bot.py what to do with it.
func databaseNames(age string, modes ...string) (names []string) {
	for _, folder := range []string{"", "db/"} {
		for _, mode := range modes {
			for _, keeper := range []string{"cluster", "node"} {
				names = append(names, fmt.Sprintf("%s%s-%s-%s.db", folder, age, mode, keeper))
			}
		}
	}
	return names
}

// writes has the bot write to the databases of names.txt. A plain process in /opt/plain does the same, and stays.
func (s *site) writes() (plain *testproc.Proc) {
	s.t.Helper()
	s.run(0, "ssh root@a mkdir -p /opt/plain; scp bot.py names.txt root@a:/opt/plain; botnode wait --for worker")
	plain, err := testproc.Start(s.Servers[0].Command(testproc.Options{
		Path: "python3", Args: []string{"bot.py", "plain"}, Dir: "/opt/plain", Log: filepath.Join(s.t.TempDir(), "log"),
	}))
	must(s.t, err)
	s.t.Cleanup(plain.Close)
	said, err := s.discord.Say(sim.Say{Guild: s.discord.GuildIDs()[0], Content: "!write"})
	must(s.t, err)
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*wait.Patience)
	defer cancel()
	_, err = said.Answer(ctx)
	must(s.t, err)
	wait.Until(s.t, "the plain process has written", func() bool { return strings.Contains(plain.Log(), "written") })
	return plain
}

// copied copies databases from a folder of the server, and returns the rows and the state of each copy.
func (s *site) copied(way, dir string, names []string) string {
	s.t.Helper()
	const describe = `/usr/bin/python3 -c 'import sqlite3, sys; print(sys.argv[2], *sqlite3.connect(sys.argv[1])` +
		`.execute("SELECT (SELECT count(*) FROM calls), * FROM pragma_integrity_check").fetchone())' $db $name`
	return s.run(0, fmt.Sprintf(`cd %s; disk=%s; for name in %s; do dir=%s/$(dirname $name); db=$(basename $name)
		rm -f ./*; %s; %s; done`, s.t.TempDir(), s.Servers[0].Path(""), strings.Join(names, " "), dir, way, describe))
}

func TestACopyOfARunningBotsDatabaseIsAsGoodAsWithoutBotnode(t *testing.T) {
	longForm(t)
	s := newSite(t, 1)
	testproc.DiscordPy(t)
	must(t, os.CopyFS(s.dir, os.DirFS("testdata/databases")))
	s.write(".gitignore", ".env\n")
	s.write(".env", "DISCORD_TOKEN="+s.discord.Token()+"\n")
	s.run(0, "mkdir db; touch db/schema.sql")
	old := databaseNames("old", "wal", "delete")
	all := slices.Concat(old, databaseNames("new", "wal", "delete", "delete-spill"))
	var flags string
	for _, name := range all {
		if strings.Contains(name, "cluster") {
			flags += " --files " + name
		}
	}
	s.write("names.txt", strings.Join(old, "\n"))
	s.run(0, s.firstSetup("root@a"+flags+python))
	s.writes().Close()
	s.write("names.txt", strings.Join(all, "\n"))
	s.run(0, "botnode deploy --now")
	s.writes()
	wait.For(t, "both folders have the same names", func() error {
		got := s.on(s.Servers[0], "cd /opt/bot; echo *.db* db/*.db*")
		want := s.on(s.Servers[0], "cd /opt/plain; echo *.db* db/*.db*")
		return wait.That(got == want, "%s, want %s", got, want)
	})

	for program, way := range waysToCopy {
		t.Run(program, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skipf("it needs %s", program)
			}
			names := slices.Clone(all)
			if program == "sqlite3" { // it can't read a database that is locked for a transaction
				names = slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "spill") })
			}
			var want string
			for _, name := range names {
				want += fmt.Sprintf("%s %d ok\n", name, 1+strings.Count(name, "old"))
			}
			sub := *s
			sub.t = t
			for _, dir := range []string{"/opt/plain", "/opt/bot"} {
				if got := sub.copied(way, dir, names); got != want {
					t.Errorf("the copies from %s:\n%s\nwant:\n%s", dir, got, want)
				}
			}
		})
	}
	s.on(s.Servers[0], "tar -chf /root/all.tar -C /opt/bot --exclude botnode-releases .")
	s.on(s.Servers[0], "test ! -e /opt/bot/botnode-aside")
}
