//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// sqlScript runs the statements of its standard input, one a line, and prints their rows.
const sqlScript = `import sqlite3, sys
db = sqlite3.connect("data/bot.db", isolation_level=None)
for line in sys.stdin:
    for row in db.execute(line):
        print(*row)
`

// projectWithDatabase returns when version "one" serves, and its replicated database has a table with the row 1.
func projectWithDatabase(t *testing.T, flags ...string) *project {
	t.Helper()
	discordPy.command(t)
	// With the bot's intents from the start, no test waits for new sessions.
	const intents = "--intents=guilds,guild_members,guild_messages,message_content"
	p := newProject(t, append(flags, "--files", "data", intents)...)
	p.write("sql.py", sqlScript)
	for _, name := range []string{"register.js", "sync.py"} {
		p.write(name, p.contents(p.path(name)))
	}
	p.deploy("one")
	p.serving()
	p.sql("create table runs (n)\ninsert into runs values (1)")
	return p
}

// exec runs `botnode exec` with an input, and with a token that may only deploy.
func (p *project) exec(input, through string, args ...string) testproc.Result {
	p.T.Helper()
	admin := p.Admin
	defer func() { p.Admin = admin }()
	p.Admin = p.token
	return p.Pipe(input, through, append([]string{"exec"}, args...)...)
}

// sql runs statements through a node that doesn't run the bot, if there is one, and returns their rows.
func (p *project) sql(statements string) string {
	p.T.Helper()
	w, err := p.worker()
	p.Must(err)
	res := p.exec(statements+"\n", p.Other(w.Node), "--", discordPy.runtime, "sql.py")
	if res.Code != 0 {
		p.T.Fatalf("%q: exit code %d: %s", statements, res.Code, res.Stderr)
	}
	return strings.Join(strings.Fields(res.Stdout), " ")
}

func (p *project) hasRows(want string) {
	p.T.Helper()
	if got := p.sql("select * from runs"); got != want {
		p.T.Fatalf("the rows are %q, want %q", got, want)
	}
}

// gate returns a shell command that counts its runs, and waits until the gate is open.
func (p *project) gate(name string) string {
	return fmt.Sprintf("echo $$ >> %[1]s.reached; until [ -e %[1]s.open ]; do sleep 0.05; done", p.path(name))
}

// atGate returns the PID of the only shell that has reached a gate.
func (p *project) atGate(name string) (pid int) {
	p.T.Helper()
	var pids []string
	wait.Until(p.T, "the gate "+name+" is reached", func() bool {
		text, _ := os.ReadFile(p.path(name + ".reached"))
		pids = strings.Fields(string(text))
		return len(pids) > 0
	})
	if _, err := fmt.Sscan(pids[0], &pid); err != nil || len(pids) != 1 {
		p.T.Fatalf("the gate %s was reached by %q", name, pids)
	}
	return pid
}

// botPID returns the process of the bot that got ready last.
func (p *project) botPID() int {
	ready := p.calls.ofKind("ready")
	return ready[len(ready)-1].pid
}

func (p *project) awaitGone(pid int) {
	p.T.Helper()
	wait.Until(p.T, "the command's process is gone", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err != nil || strings.Contains(string(stat), ") Z ")
	})
}

// ends asserts the exit code of a command that was begun, and words of its output.
func (p *project) ends(command testcluster.Process, want int, words ...string) {
	p.T.Helper()
	code := p.exitCode(command)
	p.Wants("the command", code, want, command.Log(), words...)
}

func TestExec(t *testing.T) {
	t.Parallel()
	p := projectWithDatabase(t)
	for _, step := range []func(*project){
		execCarriesStreams, execReachesDiscord, execHasATerminal, execIsInterrupted, execOutlivesACrash,
		execStopsTheBot, execSaysThatItEndsJobs, execCommitsOrSaysSo,
	} {
		step(p)
	}
	if !testing.Short() {
		execEndsWithoutItsUser(p)
		execGivesWay(p)
	}
}

func execCarriesStreams(p *project) {
	other := p.Other(p.host())
	res := p.exec("", other, "sh", "-c", "cat version.js; echo $DISCORD_TOKEN >&2; exit 42")
	p.Wants("exit code", res.Code, 42, res.Stdout, `"one"`)
	if res.Stderr == "" || strings.Contains(res.Stderr, p.Sim.Token()) {
		p.T.Errorf("the command's token is %q, want a key", res.Stderr)
	}
	bytes := strings.Repeat("\x00\xff\r\n\x1b[2J", 300_000)
	if res = p.exec(bytes, other, "--", "cat"); res.Stdout != bytes || res.Code != 0 {
		p.T.Errorf("cat has returned %d of %d bytes, and %d: %s", len(res.Stdout), len(bytes), res.Code, res.Stderr)
	}
	res = p.exec("", other, "--", "node register.js")
	p.Wants("a quoted line", res.Code, 127, res.Stderr, "didn't run", "sh -c")
	res = p.CLI(other, "exec", "--", "true")
	p.Wants("an admin token", res.Code, 1, res.Stderr, "the deploy right")
}

func execReachesDiscord(p *project) {
	out := p.run(0, "exec", "--", "node", "register.js", sim.BotID.String())
	p.Wants("discord.js", 0, 0, out+fmt.Sprint(p.Sim.Commands(0)), "registered 1\n", "has guilds: true\n", "[registered]")

	script := p.begin(p.living(), "exec", "--", discordPy.runtime, "sync.py", p.path("synced"))
	wait.Until(p.T, "the tree is synced", func() bool { return script.Logged("synced 1") || !script.Alive() })
	p.serves("one")
	p.File("synced", "")
	p.ends(script, 0, "synced 1")
	if script.Logged("got an event") || !slices.Equal(p.Sim.Commands(0), []string{"synced"}) {
		p.T.Errorf("the commands are %q after:\n%s", p.Sim.Commands(0), script.Log())
	}
}

// typist runs its arguments in a terminal, and types at each prompt of Python.
const typist = `import os, pty, sys
pid, fd = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
for keys in [b"print(6 * 7, input)\r", b"unfinished\x03", b"exit(9)\r"]:
    seen = b""
    while b">>> " not in seen:
        seen += os.read(fd, 4096)
    print(seen.decode())
    os.write(fd, keys)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`

func execHasATerminal(p *project) {
	n := p.Nodes[p.Other(p.host())]
	p.ends(p.spawn("typist", n.Machine, testproc.Options{
		Path: discordPy.runtime, Args: []string{"-c", typist, testcluster.Self, "exec", "--", discordPy.runtime, "-q"},
		Env: []string{"BOTNODE_HTTP=http://" + n.HTTP, "BOTNODE_ADMIN_TOKEN=" + p.token, "TERM=dumb"},
	}), 9, "42 <built-in", "KeyboardInterrupt")
}

func execSaysThatItEndsJobs(p *project) {
	res := p.exec("", p.host(), "sh", "-c", "sleep 300 &")
	p.Wants("a job", res.Code, 0, res.Stderr, "left a job in the background", "without &")
	if res = p.exec("", p.host(), "true"); res.Stderr != "" {
		p.T.Errorf("without a job: %s", res.Stderr)
	}
}

func execIsInterrupted(p *project) {
	command := p.begin(p.Other(p.host()), "exec", "--", "sh", "-c", p.gate("interrupted"))
	pid := p.atGate("interrupted")
	p.Must(command.Signal(syscall.SIGINT))
	p.ends(command, 128+int(syscall.SIGTERM), "it was interrupted")
	p.awaitGone(pid)
}

// execOutlivesACrash has the bot crash and come back while a command has its files open.
func execOutlivesACrash(p *project) {
	host := p.host()
	command := p.begin(host, "exec", "--", "sh", "-c", p.gate("crash")+"; printf b >> data/log")
	p.atGate("crash")
	p.answers("!append data/log a", "a")
	before := p.awaitWorker("no listener would run again", func(w api.Worker) bool { return w.Unfinished == 0 })
	p.Must(syscall.Kill(p.botPID(), syscall.SIGKILL))
	p.awaitWorker("the bot is back where its files are in use", func(w api.Worker) bool {
		return w.Crashes > before.Crashes && w.Node == host
	})
	p.File("crash.open", "")
	p.ends(command, 0)
	p.has("data/log", "ab")
	p.answers("!append data/log c", "abc")
}

func execStopsTheBot(p *project) {
	command := p.begin(p.living(), "exec", "--stop", "--", "sh", "-c", p.gate("alone")+"; printf d >> data/log")
	p.atGate("alone")
	p.awaitWorker("the status says why no process runs", func(w api.Worker) bool {
		return w.State == api.WorkerReplacing && w.Restart != nil && w.Restart.Step == api.StepExec
	})
	p.awaitGone(p.botPID())
	p.Wants("a second command", 1, 1, p.run(1, "exec", "--", "true"), "stopped for another")
	p.File("alone.open", "")
	p.ends(command, 0)
	p.answers("!append data/log e", "abcde")
}

// execCommitsOrSaysSo kills the bot's node just after one command, and in the middle of another.
func execCommitsOrSaysSo(p *project) {
	host := p.host()
	command := p.begin(p.Other(host), "exec", "--", "sh", "-c", p.gate("lost"))
	pid := p.atGate("lost")
	p.sql("insert into runs values (2)")
	p.kill(host)
	p.ends(command, 3, "lost sight of the command on "+host, "may not be committed")
	p.awaitGone(pid)
	p.awaitWorker("the bot has moved", func(w api.Worker) bool { return w.Node != "" && w.Node != host })
	p.hasRows("1 2")
	p.launch(host)
}

func execEndsWithoutItsUser(p *project) {
	command := p.begin(p.Other(p.host()), "exec", "--stop", "--", "sh", "-c", p.gate("abandoned"))
	pid := p.atGate("abandoned")
	p.Must(command.Kill())
	p.awaitGone(pid)
	p.serves("one")
}

// execGivesWay ends an open command by a deploy, and another by the stop of its node.
func execGivesWay(p *project) {
	command := p.begin(p.living(), "exec", "--", "sh", "-c", p.gate("deployed"))
	p.atGate("deployed")
	p.deploy("two")
	p.ends(command, 143, "another release")
	p.serves("two")

	host := p.host()
	command = p.begin(p.Other(host), "exec", "--", "sh", "-c", p.gate("left"))
	p.atGate("left")
	p.end(syscall.SIGTERM, host)
	if p.exitCode(command) == 0 {
		p.T.Errorf("a command that was cut short has succeeded:\n%s", command.Log())
	}
	p.answers("!read data/log", "abcde")
}

// migration returns a shell command that adds a row to the database, and a file beside it.
func migration(row int) string {
	return fmt.Sprintf("echo 'insert into runs values (%[1]d)' | %s sql.py; echo new > data/file%[1]d; echo added %[1]d",
		row, discordPy.runtime)
}

func TestMigration(t *testing.T) {
	t.Parallel()
	p := projectWithDatabase(t, replayAll)
	l := p.numbered(10, "ping")
	migrationRunsOnce(p)
	migrationFails(p)
	if !testing.Short() {
		migrationLosesItsNode(p)
		migrationIsCancelled(p)
		migrationSucceedsTooLate(p)
		migrationOfAStoppedBot(p)
	}
	l.finish()
	p.noDeadLetters()
}

// migrationRunsOnce also kills the command that has begun the deploy.
func migrationRunsOnce(p *project) {
	p.answers("!append data/log a", "a")
	old := p.botPID()
	p.setVersion("two")
	script := "cat version.js data/log > data/seen; " + migration(2) + "; " + p.gate("once")
	command := p.begin(p.Other(p.host()), "deploy", "--migrate", script)
	p.atGate("once")
	if syscall.Kill(old, 0) == nil {
		p.T.Error("the old process runs beside the migration")
	}
	wait.Until(p.T, "the deploy shows the output", func() bool { return command.Logged("| added 2") })
	p.Must(command.Kill())
	p.File("once.open", "")
	p.serves("two")
	p.has("data/seen", "module.exports = \"two\";\na")
	p.hasRows("1 2")
	p.atGate("once")
}

func migrationFails(p *project) {
	p.fails("three", 7, "exit status 5: Error: no such column", "--migrate",
		migration(3)+"; rm data/log; echo 'Error: no such column' >&2; exit 5")
	p.isAsBefore(3)
	wait.For(p.T, "the output is kept", func() error { return p.says("added 3", "logs") })
	p.Wants("a rollback to it", 1, 1, p.run(1, "rollback", "3"), "hasn't succeeded")
	p.Wants("a deploy without the migration", 1, 1, p.run(1, "deploy"), "--migrate '' to deploy without one")
}

// isAsBefore asserts that version "two" serves, and that nothing is left of the migration that adds a row.
func (p *project) isAsBefore(row int) {
	p.T.Helper()
	p.serves("two")
	p.answers("!read data/log", "a")
	p.answers(fmt.Sprint("!read data/file", row), "")
	p.hasRows("1 2")
}

func migrationLosesItsNode(p *project) {
	host := p.host()
	p.setVersion("four")
	command := p.begin(p.Other(host), "deploy", "--migrate", migration(4)+"; "+p.gate("killed"))
	pid := p.atGate("killed")
	wait.For(p.T, "half of the migration is committed", func() error { return p.says("file4", "files", "list") })
	p.kill(host)
	p.ends(command, 7, host+": interrupted")
	p.awaitGone(pid)
	p.isAsBefore(4)

	p.launch(host) // its disk has the half-migrated files
	p.moveTo(host)
	p.isAsBefore(4)
	p.atGate("killed")
}

func migrationIsCancelled(p *project) {
	p.setVersion("five")
	command := p.begin(p.living(), "deploy", "--migrate", migration(5)+"; "+p.gate("cancelled"))
	p.atGate("cancelled")
	p.fails("six", 1, "migration of another deploy is running")
	p.run(0, "rollback")
	p.ends(command, 1, "was cancelled")
	p.isAsBefore(5)
}

// migrationSucceedsTooLate freezes the node, but not its migration, which exits with 0 when the cluster has given it up.
func migrationSucceedsTooLate(p *project) {
	host := p.host()
	p.setVersion("late")
	command := p.begin(p.Other(host), "deploy", "--migrate", p.gate("late")+"; "+migration(6))
	pid := p.atGate("late")
	p.Signal(host, syscall.SIGSTOP)
	p.ends(command, 7, host+": interrupted")
	p.File("late.open", "")
	p.awaitGone(pid)
	p.Signal(host, syscall.SIGCONT)
	p.isAsBefore(6)
	p.run(0, "restart", "--now") // a bot with files goes back to its preferred node only at a restart
	p.moveTo(host)
	p.isAsBefore(6)
	p.atGate("late")
}

func migrationOfAStoppedBot(p *project) {
	p.run(0, "stop")
	p.sql("insert into runs values (3)")
	out := p.deploy("seven", "--migrate", migration(7))
	p.Wants("the deploy", 0, 0, out, "| added 7", "the migration has succeeded")
	p.hasRows("1 2 3 7")
	p.run(0, "resume")
	p.serves("seven")
	p.Wants("the rollback", 0, 0, p.run(0, "rollback"), "isn't undone")
	p.serves("two")
	p.hasRows("1 2 3 7")
}
