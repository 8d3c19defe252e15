//go:build unix

package chaos

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// deployFirst makes the tokens for deploys, and waits until the first release serves.
func (r *run) deployFirst(t *testing.T) {
	t.Helper()
	first := r.cluster.nodes[0]
	r.cluster.OK(first.ID, "admin-token", "create", "ops", "--right", "admin")
	token := r.cluster.OK(first.ID, "admin-token", "create", "deployer", "--right", "deploy")
	for _, n := range r.cluster.nodes {
		n.deployer = &api.Client{BaseURL: n.client.BaseURL, HTTP: n.client.HTTP, Token: strings.TrimSpace(token)}
	}
	if r.o.parts {
		setting := partsSettings[r.o.seed%uint64(len(partsSettings))]
		if r.o.spread {
			setting = fsm.PartsOfManager
		}
		wait.For(t, "the parts are set", func() error { return first.setParts(t.Context(), setting) })
	}
	wait.For(t, "the first deploy", func() error {
		_, err := first.deploy(t.Context(), codeWorks, 1)
		return err
	})
	wait.For(t, "the worker serves", func() error { return r.worker.settled(t.Context()) })
}

// killWorker kills the worker's process, and leaves its node alone.
func killWorker(r *run, _ fault) (string, func(), error) {
	running := r.worker.running()
	if running == nil {
		return "", nil, fmt.Errorf("%w: the worker doesn't run", errSkipped)
	}
	running.Kill()
	return "kill -9 of the worker", func() {}, nil
}

func restartWorker(r *run, f fault) (string, func(), error) {
	err := r.operate(f, func(ctx context.Context, n *node) error {
		_, err := n.client.Worker().Restart(ctx)
		return err
	})
	if err == nil {
		r.did("restart")
	}
	return "the worker is restarted", func() {}, err
}

// slowStart is how much longer a slow process takes to log in, and how long it loads then. Each outlasts the time after
// which a command is deferred.
const slowStart = 5 * second / 2

// restartSlowly restarts the worker, whose processes are slow if they are launched while the fault lasts.
func restartSlowly(r *run, f fault) (string, func(), error) {
	r.worker.slowRestarts.Add(1)
	end := func() { r.worker.slowRestarts.Add(-1) }
	err := r.operate(f, func(ctx context.Context, n *node) error {
		_, err := n.client.Worker().RestartWithin(ctx, 0) // a quiet moment might come only after the fault
		return err
	})
	if err != nil {
		end()
	}
	return "the worker is restarted, and starts slowly", end, err
}

// deployment is a release that an operator has sent.
type deployment struct {
	code string
	at   time.Time
}

// deploymentOf returns the zero value for the first release.
func (w *workerBooks) deploymentOf(id uint64) deployment {
	stored, _ := w.deploys.Load(id)
	d, _ := stored.(deployment)
	return d
}

// deploy sends a release that behaves as code says, such as codeCrashes. The cluster has to roll back a release that
// doesn't work.
func deploy(code string) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		r.worker.deploys.Store(f.seed, deployment{code, time.Now()})
		var number uint64
		err := r.operate(f, func(ctx context.Context, n *node) (err error) {
			number, err = n.deploy(ctx, code, f.seed)
			return err
		})
		if err == nil {
			r.did("deploy")
		}
		return fmt.Sprintf("release %d is deployed, which %s", number, code), func() {}, err
	}
}

// deploy returns when the release is stored. A repeat with the same id makes no second release.
func (n *node) deploy(ctx context.Context, code string, id uint64) (number uint64, err error) {
	archive := archiveOf(codeFile, fmt.Sprint(code, " ", id))
	defer func() { _ = archive.Close() }()
	o := api.DeployOptions{ID: id, SkipMigration: code != codeMigrates}
	if code == codeMigrates {
		o.Migrate = execOrder{ID: id, Takes: second, IsAlone: true}.String()
	}
	return n.deployer.Releases().Deploy(ctx, archive, o)
}

func archiveOf(path, content string) io.ReadCloser {
	file := &fileset.File{Path: path, Contents: fileset.Of([]byte(content))}
	return filetar.Stream(fileset.Set{}.With(fileset.Changes{path: file}), nil)
}

// rollBack goes back to the first release, which works.
func rollBack(r *run, f fault) (string, func(), error) {
	err := r.operate(f, func(ctx context.Context, n *node) error {
		list, err := n.client.Releases().Progress(ctx, 0)
		if err != nil {
			return err
		}
		return n.deployer.Releases().Rollback(ctx, 1, list.Revision)
	})
	if err == nil {
		r.did("rollback")
	}
	return "the worker is rolled back to release 1", func() {}, err
}

// settingsPut is a version of the worker's settings that an operator has sent.
type settingsPut struct {
	content string
	span
	accepted bool // else the outcome is unknown
}

// noCrashingReleaseIsTried returns an error while a release that crashes has yet to be rolled back. A put before its
// first crash would end its trial, as it is meant to, and an operator would have to roll it back.
func (r *run) noCrashingReleaseIsTried(ctx context.Context, n *node) error {
	list, err := n.client.Releases().Progress(ctx, 0)
	for _, release := range list.Releases {
		crashes := r.worker.deploymentOf(release.ID).code == codeCrashes
		if crashes && slices.Contains([]uint64{list.Current, list.Next}, release.Number) {
			return fmt.Errorf("release %d, which crashes, is being tried", release.Number)
		}
	}
	return err
}

// putSettings replaces one of the worker's files, for which the worker is stopped.
func putSettings(r *run, f fault) (string, func(), error) {
	if err := r.operate(f, r.noCrashingReleaseIsTried); err != nil {
		return "", nil, err
	}
	put := settingsPut{content: fmt.Sprint("settings ", f.n), span: span{from: time.Now()}}
	err := r.operate(f, func(ctx context.Context, n *node) error {
		archive := archiveOf(settingsFile, put.content)
		defer func() { _ = archive.Close() }()
		_, err := n.deployer.Files().Put(ctx, archive, f.seed)
		return err
	})
	put.to = time.Now()
	put.accepted = err == nil
	if put.accepted {
		r.did("put")
	}
	r.worker.mu.Lock()
	defer r.worker.mu.Unlock()
	r.worker.settings = append(r.worker.settings, put)
	return "the worker gets " + put.content, func() {}, err
}

// restoreMayUndo reports whether a restore may have undone what an operator has done in a span of time.
func (r *run) restoreMayUndo(s span) bool {
	return slices.ContainsFunc(r.restorations(), func(x *restoration) bool {
		return s.to.After(x.saved.from) && s.from.Before(x.restored.to)
	})
}

// hasNewestSettings returns an error if a process has started with settings that an accepted put has replaced since.
func (w *workerBooks) hasNewestSettings(start *workerStart) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var loaded settingsPut // the zero value stands for no file
	if i := slices.IndexFunc(w.settings, func(p settingsPut) bool { return p.content == start.settings }); i >= 0 {
		loaded = w.settings[i]
	}
	mayHaveComeLate := loaded.content != "" && !loaded.accepted
	for _, put := range w.settings {
		if put.accepted && put.from.After(loaded.to) && !w.r.restoreMayUndo(put.span) && !mayHaveComeLate {
			return fmt.Errorf("the worker runs with %q, though it was sent %q", start.settings, put.content)
		}
	}
	return nil
}
