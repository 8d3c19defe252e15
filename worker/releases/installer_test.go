//go:build unix

package releases

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

var (
	bot     = files{"bot.js": "one"}
	plain   fsm.ReleaseInfo
	counted = fsm.ReleaseInfo{Build: `printf x >>"$H/builds"; test ! -e "$H/offline"`}
	endless = fsm.ReleaseInfo{Build: `echo $$; exec sleep 300`}
)

func TestUnpackAndBuild(t *testing.T) {
	b := newBed(t)
	dir := b.deploy(files{
		"lib/a.js": "a", "lib/b.js": "->../lib/a.js", "data/bot.db": "the author's",
		"build": "#!/bin/sh\nmkdir data && echo empty >data/bot.db && echo built >out",
	}, fsm.ReleaseInfo{Build: "./build"})
	b.expect(dir, files{"lib/b.js": "a", "out": "built", "data/bot.db": ""})
}

func TestALinkToOutsideIsRefused(t *testing.T) {
	b := newBed(t)
	set := files{"a": "->.", "b": "->a/.."}.set()
	cmd := fsm.WriteFiles{Bot: "b", To: fsm.ToRelease, ID: 1}
	for write := range cmd.Commands(files{}.set(), set) {
		res, _ := b.node.Apply(t.Context(), func(*fsm.State) fsm.Command { return write })
		if !strings.Contains(res.Msg, "outside") {
			t.Errorf("%+v", res)
		}
	}
	if unpack(t.Context(), nil, set, nil) == nil {
		t.Error("it was unpacked")
	}
}

func TestAFinishedFolderIsFoundAgain(t *testing.T) {
	b := newBed(t)
	dir := b.deploy(bot, counted)
	for _, lose := range []func(){b.forget, b.restart} {
		lose()
		b.place(1)
	}
	b.expect(b.home, files{"builds": "x"})

	b.stop()
	b.in.store.boot = "another"
	folder := filepath.Base(filepath.Dir(dir))
	if _, ok := b.in.store.installed(folder); ok {
		t.Error("files that weren't synced count after a reboot")
	}
	b.write(filepath.Dir(dir), syncedFile, "")
	if _, ok := b.in.store.installed(folder); !ok {
		t.Error("synced files don't count after a reboot")
	}
}

func TestALostFolderIsInstalledUntilItWorks(t *testing.T) {
	b := newBed(t)
	b.must(os.RemoveAll(b.deploy(bot, counted)))
	b.write(b.home, "offline", "")
	if _, err := b.in.Open(t.Context(), &worker.Place{Release: 1}); err == nil {
		t.Fatal("a copy starts without its folder")
	}
	b.await(1, fsm.InstallFailed)
	b.must(os.Remove(filepath.Join(b.home, "offline")))
	b.expect(b.place(1).Dir, bot)
}

func TestALostFolderIsRefusaldWithoutAStart(t *testing.T) {
	b := newBed(t)
	dir := b.deploy(bot, plain)
	at := worker.Place{Release: 1}
	wait.Until(t, "the release is found", func() bool { return b.in.Locate(&at) })
	if at.Dir != dir || len(at.Bin) == 0 || b.in.Locate(&worker.Place{Release: 2}) {
		t.Errorf("release 1 is at %+v, or release 2 is found", at)
	}
	b.must(os.RemoveAll(dir))
	wait.Until(t, "the release is installed again", func() bool { return b.in.Locate(&at) })
	b.expect(dir, bot)
}

func TestAFailureStandsDuringARetry(t *testing.T) {
	b := newBed(t)
	failed := b.await(b.send(bot, fsm.ReleaseInfo{Build: "false"}), fsm.InstallFailed)
	b.stop()
	j := &job{ctx: t.Context()}
	b.in.withBot(func(bot *fsm.Bot) { j.release, _ = bot.Releases.Get(1) })
	j.progress.set(fsm.InstallRunning, "unpacking")
	if b.in.report(j, failed) || b.in.view().installs[1] != failed {
		t.Errorf("%+v", b.in.view().installs[1])
	}
}

func TestAnInstallEnds(t *testing.T) {
	for name, end := range map[string]func(*bed){
		"with another deploy": func(b *bed) { b.deploy(bot, plain) },
		"with the node":       func(b *bed) { b.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			b.send(bot, endless)
			var pid int
			wait.For(t, "its output is reported", func() (err error) {
				_, line, _ := strings.Cut(b.in.view().installs[1].Output, "\n")
				pid, err = strconv.Atoi(strings.TrimSpace(line))
				return err
			})
			end(b)
			wait.Until(t, "its process is gone", func() bool { return syscall.Kill(pid, 0) != nil })
		})
	}
}

func TestFailuresSayWhy(t *testing.T) {
	b := newBed(t)
	missing := b.await(b.send(bot, fsm.ReleaseInfo{Install: "no-such-tool"}), fsm.InstallFailed)
	b.timeout = 50 * time.Millisecond
	b.restart()
	slow := b.await(b.send(bot, endless), fsm.InstallFailed)
	if !strings.Contains(missing.Why, "node's PATH") || !strings.Contains(slow.Why, "over 50ms") {
		t.Error(missing, slow)
	}
}

func TestOutputIsBoundedAndHasNoSecrets(t *testing.T) {
	b := newBed(t)
	b.write(b.home, ".env", "A=s3cret-at-home # a comment")
	got := b.await(b.send(files{
		".env":  "B=\"s3cret-line-1\ns3cret-line-2\"",
		"build": `env >"$H/env"; seq 5000; cat "$H/.env" .env; echo $NPM_TOKEN db://me:s3cret@host >&2; exit 1`,
	}, fsm.ReleaseInfo{Build: "MY_TOKEN=s3cret sh build"}), fsm.InstallFailed)
	if strings.Contains(got.Why+got.Output, "s3cret") || !strings.Contains(got.Output, "5000\n") || got.Printed < 2e4 {
		t.Errorf("%+v", got)
	}
	if env := read(b.home, "env"); strings.Contains(env, token) || strings.Contains(env, "addon.cjs") {
		t.Error("an install has the token or the add-on")
	}
}

func TestInstallsAndCopiesGetTheClustersVariables(t *testing.T) {
	b := newBed(t)
	b.node.Must(t, &fsm.ChangeEnv{Bot: "b", Set: []fsm.EnvVariable{{Name: "REGISTRY", Value: "s3cret-one"}}})
	number := b.send(bot, fsm.ReleaseInfo{Build: `echo "got $REGISTRY" | tee "$H/got"`})
	if output := b.await(number, fsm.InstallDone).Output; !strings.Contains(output, "got [hidden]") {
		t.Errorf("the build's output is %q", output)
	}
	b.expect(b.home, files{"got": "got s3cret-one"})
	if got := b.place(number).Variables; len(got) != 1 || got[0] != "REGISTRY=s3cret-one" {
		t.Errorf("a copy gets %q", got)
	}
}

func TestAPlainNameIsShownWithoutARestart(t *testing.T) {
	b := newBed(t)
	b.write(b.home, ".env", "CACHE_KEY=discord\nOTHER=#s3cret")
	hide := b.place(b.send(bot, plain)).Hide
	if got := hide("discord.js #s3cret"); got != "[hidden].js [hidden]" {
		t.Errorf("at first: %s", got)
	}
	b.node.Must(t, &fsm.SetPlainNames{Bot: "b", Names: []string{"CACHE_KEY"}})
	if got := hide("discord.js #s3cret"); got != "discord.js [hidden]" {
		t.Errorf("with a plain name: %s", got)
	}
}

func TestChangedFilesRefuseADeploy(t *testing.T) {
	b := newBed(t)
	b.deploy(bot, plain)
	b.serve()
	b.await(b.send(bot, fsm.ReleaseInfo{Build: `until test -e "$H/go"; do sleep 0.01; done`}), fsm.InstallRunning)
	b.hasState.Store(true)
	b.write(b.home, "go", "")
	if why := b.await(2, fsm.InstallRefused).Why; !strings.Contains(why, `"bot.db", "xp.json"`) {
		t.Error(why)
	}
	b.deploy(bot, fsm.ReleaseInfo{LeavesFiles: true})
	b.serve()
	b.node.Must(t, &fsm.Rollback{Bot: "b", Rev: b.in.view().rev, Release: 1})
	b.await(1, fsm.InstallDone)
}

// serve makes a copy of the current release the active one.
func (b *bed) serve() {
	b.forget()
	b.place(b.in.view().current.Number)
	ref := fsm.ConsumerRef{Bot: "b", Consumer: fsm.WorkerConsumer}
	b.node.Must(b, &fsm.Offer{ConsumerRef: ref, Copy: fsm.Copy{ID: 7, Node: b.node.Self(), Supervisor: 1}})
	b.node.Must(b, &fsm.UpdateCopy{ConsumerRef: ref, ID: 7, State: fsm.CopyReady})
}

func TestOldFoldersGoButTheirStateStays(t *testing.T) {
	b := newBed(t)
	first := b.deploy(files{"bot.js": "one", "db/seed.db": "seed"}, plain)
	run, err := b.in.Open(t.Context(), &worker.Place{Release: 1})
	b.must(err)
	for _, name := range []string{"xp.json", "db/seed.db-wal", "bot.log"} {
		b.write(first, name, "written")
		b.must(os.Chtimes(filepath.Join(first, name), time.Time{}, time.Now()))
	}
	second := b.deploy(bot, plain)
	for range fsm.MaxReleases {
		b.send(bot, plain)
	}
	wait.Until(t, "the unused folder is gone", func() bool { return !exists(second) })
	b.expect(first, bot)
	run.Close(t.Context(), false)
	wait.Until(t, "the used one is gone", func() bool {
		return !strings.Contains(strings.Join(b.in.store.list(), " "), filepath.Base(filepath.Dir(first)))
	})
	aside, _ := filepath.Glob(filepath.Join(b.home, worker.AsideDir, "*", "*"))
	if len(aside) != 1 {
		t.Fatal(aside)
	}
	b.expect(aside[0], files{"xp.json": "written", "db/seed.db": "seed", "bot.js": "", "bot.log": ""})
}

func TestNodesShareAHome(t *testing.T) {
	b := newBed(t)
	dir := b.deploy(bot, plain)
	for id, want := range map[string]bool{"mike": true, b.node.Self().ID: false} {
		other := newStore(b.home, id, b.in.log)
		if err := other.open(); (err == nil) != want {
			t.Errorf("%s: %v", id, err)
		}
		other.keepOnly(nil)
		other.close()
	}
	b.expect(dir, bot)
}

func TestACopyKnowsItsSecrets(t *testing.T) {
	b := newBed(t)
	b.write(b.home, ".env", "A=s3cret")
	if hide := b.place(b.send(bot, plain)).Hide; hide == nil || hide("s3cret") == "s3cret" {
		t.Error("a crash may quote .env")
	}
}

func TestTheReleaseOfAnExecIsInstalledAgain(t *testing.T) {
	b := newBed(t)
	first := b.deploy(bot, counted)
	b.deploy(files{"bot.js": "two"}, plain)
	b.deploy(files{"bot.js": "three"}, plain)
	wait.Until(t, "release 1 is deleted", func() bool { return !exists(first) })
	exec := fsm.ExecRef{Bot: "b", ID: 7, Node: b.node.Self()}
	b.node.Must(b, &fsm.ExecInRelease{ExecRef: exec, Release: 1})
	b.expect(b.place(1).Dir, bot)
	b.expect(b.home, files{"builds": "xx"})
	b.node.Must(b, &fsm.EndExec{ExecRef: exec})
	wait.Until(t, "release 1 is deleted again", func() bool { return !exists(first) })
}
