package cli

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// leaveMigrationWaiting has release 1 serve, while release 2 and its migration wait for a quiet moment.
func (b *deployBed) leaveMigrationWaiting() {
	b.during(b.serves(1, 0), "deploy "+b.dir, 0)
	b.offer(2)
	b.during(func() {
		b.install(fsm.InstallDone)
		wait := b.awaitQuietWait()
		b.commit(&fsm.ReportUse{ConsumerRef: theWorker, ID: wait.Copy, Version: wait.Version, For: "a game"})
	}, "deploy "+b.dir+" --migrate up --timeout 1s", 3, "a game \\(`botnode restart --now` ends the wait")
}

// migration waits until the old copy is told to end, ends it, and returns the migration that follows.
func (b *deployBed) migration() (ref fsm.ExecRef) {
	b.await(func(bot *fsm.Bot) bool {
		return bot.AnyWorkerCopy(func(cp *fsm.Copy) bool { return cp.State == fsm.CopyDraining })
	})
	b.end(1, fsm.CopyGone, "")
	b.await(func(bot *fsm.Bot) bool {
		e, isGiven := bot.LoneExec()
		ref = fsm.ExecRef{Bot: input.DefaultBot, ID: e.ID, Node: e.Node}
		return isGiven
	})
	b.commit(&fsm.BeginMigration{ExecRef: ref})
	return ref
}

// deployThroughAPI is the deploy of a client that checks nothing itself.
func (b *deployBed) deployThroughAPI(o api.DeployOptions) error {
	archive := filetar.Stream(fileset.Set{}.With(fileset.Changes{"other.js": {Path: "other.js"}}), nil)
	defer func() { _ = archive.Close() }()
	client := api.Client{BaseURL: "http://" + b.addr, HTTP: &http.Client{Transport: b.deployHost}}
	o.ID = 77
	b.uploads["77"] = true // its answer isn't lost
	_, err := client.Releases().Deploy(b.ctx, archive, o)
	return err
}

func TestNoDeploySkipsAMigrationUnasked(t *testing.T) {
	installsAnother := func(b *deployBed) { b.run("deploy "+b.dir+" --migrate up --timeout 1s", 3) }
	for name, tc := range map[string]struct {
		then func(*deployBed)
		says string
	}{
		"it waits":        {func(*deployBed) {}, "release 2 hasn't run(?s:.*)restart --now"},
		"it is installed": {installsAnother, "release 3 hasn't run"},
		"its install has failed": {func(b *deployBed) {
			installsAnother(b)
			b.install(fsm.InstallFailed)
		}, "release 3 hasn't run"},
		"it was rolled back": {func(b *deployBed) { b.run("rollback", 0) }, "release 2 hasn't run"},
		"a backup was restored": {func(b *deployBed) {
			b.as("ops")
			b.run("backup save "+b.dir+"/backup", 0)
			b.run("backup restore --yes "+b.dir+"/backup", 0)
			b.as("ci")
		}, "release 2 hasn't run"},
		"it runs": {func(b *deployBed) {
			b.run("restart --now --timeout 1s", 3)
			b.migration()
		}, "another deploy is running"},
		"it has failed": {func(b *deployBed) {
			b.run("restart --now --timeout 1s", 3)
			b.commit(&fsm.EndExec{ExecRef: b.migration(), Failure: "no such table"})
		}, "release 2 has failed"},
	} {
		t.Run(name, func(t *testing.T) {
			onDeployBed(t, func(b *deployBed) {
				b.leaveMigrationWaiting()
				tc.then(b)
				b.run("deploy "+b.dir+" --now --timeout 1s", 1, tc.says)
				err := b.deployThroughAPI(api.DeployOptions{})
				if name == "it has failed" { // only the command line refuses that
					b.must(err)
				} else if !errors.Is(err, errs.ErrRefused) || !strings.Contains(err.Error(), "migration") {
					b.Errorf("the node has answered %v", err)
				}
			})
		})
	}
}

func TestAdviceToEndTheWaitRunsTheMigration(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.leaveMigrationWaiting()
		b.during(func() {
			b.commit(&fsm.EndExec{ExecRef: b.migration()})
			b.ready(2)
		}, "restart --now", 0)
		b.run("releases", 0, "release 2 serves")
		b.during(b.serves(3, 2), "deploy "+b.dir, 0, "release 3 serves")
	})
}

func TestEmptyMigrateDeploysWithoutOne(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.leaveMigrationWaiting()
		b.during(func() {
			b.install(fsm.InstallDone)
			b.ready(2)
		}, "deploy "+b.dir+" --now --migrate=", 0, "release 3 serves")
	})
}

func TestMigrationNamesTheFilesThatAreNotSaved(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.commit(&fsm.ReportFolder{
			Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Folder: fsm.Folder{StateFiles: []string{"xp.json"}},
		})
		b.run("deploy "+b.dir+" --migrate up --timeout 1s", 3, "saved before a migration, so not xp.json")
	})
}
