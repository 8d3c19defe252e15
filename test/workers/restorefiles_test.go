//go:build workers && linux

package workers

import (
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// restores runs `botnode files restore` with the admin token.
func (p *project) restores(args ...string) string {
	p.T.Helper()
	return p.OK(p.living(), append([]string{"files", "restore", "--yes"}, args...)...)
}

func TestWreckedFilesComeBack(t *testing.T) {
	t.Parallel()
	p := projectWithDatabase(t, replayAll)
	migrationDeletesTooMuch(p)
	l := p.numbered(10, "ping") // after the kill, which interrupts the commands that have begun
	restoreAndUndo(p)
	if !testing.Short() {
		commandDeletesTooMuch(p)
	}
	l.finish()
	p.noDeadLetters()
	if !testing.Short() {
		neitherReleaseStartsAfterTheMigration(p)
	}
}

func migrationDeletesTooMuch(p *project) {
	p.answers("!append data/log a", "a")
	wreck := "echo 'delete from runs' | " + discordPy.runtime + " sql.py; rm data/log; echo new > data/new"
	p.Wants("the deploy", 0, 0, p.deploy("two", "--migrate", wreck), "`botnode files restore saved-1`")
	p.hasRows("")
	host := p.host()
	p.kill(host) // the saved files don't depend on the node that has migrated
	p.serves("two")
	p.launch(host)
	p.OK(host, "wait", "--for", "ready")
}

func restoreAndUndo(p *project) {
	p.Wants("the restore", 0, 0, p.restores("saved-1"), "`botnode files restore saved-2`")
	p.hasRows("1")
	p.answers("!read data/log", "a")
	p.answers("!read data/new", "")
	p.restores("saved-2")
	p.hasRows("")
	p.restores("saved-1")
	p.hasRows("1")
}

func commandDeletesTooMuch(p *project) {
	backup := filepath.Join(p.T.TempDir(), "hourly.backup")
	p.OK(p.living(), "backup", "save", backup)
	p.sql("delete from runs")
	p.answers("!append data/log b", "ab")
	p.restores(backup, "data/bot.db")
	p.hasRows("1")
	p.answers("!read data/log", "ab")
}

// neitherReleaseStartsAfterTheMigration has the old code refuse the new schema, as alembic does.
func neitherReleaseStartsAfterTheMigration(p *project) {
	p.write("version.js", `if (require("fs").existsSync("data/schema-2")) throw new Error("unknown revision");
module.exports = "three";`)
	p.run(0, "deploy")
	p.serves("three")
	p.write("version.js", `throw new Error("the new code is broken");`)
	out := p.run(5, "deploy", "--migrate", "touch data/schema-2")
	p.Wants("the deploy", 5, 5, out, "`botnode files restore saved-6` puts back")
	wait.For(p.T, "the old release crashes", func() error { return p.says("unknown revision", "logs") })
	wait.For(p.T, "the status has the cure", func() error { return p.says("files restore saved-6", "status") })
	p.Wants("the restore", 0, 0, p.restores("saved-6"), "active again")
	p.serves("three")
	p.hasRows("1")
}
