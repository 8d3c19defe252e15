package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file does in advance all that can be done while the old bot still runs. Until that bot is off, the cluster has
// no shards, so that it can't answer beside it, and its worker is stopped, so that it can't start without data.

// moveNotice tells setup's stop of the worker from an operator's.
const moveNotice = "The bot is moving to another server. Please try again in a moment."

// noShards is the value of the setting shards with which a cluster opens no session.
const noShards = "manual"

var errOldBotRuns = fmt.Errorf("%w: the old bot has yet to be stopped", errs.ErrRefused)

func (f *facts) hasNoShards() bool { return f.cluster != nil && f.cluster.config.Shards == noShards }

// mayBeOnline reports whether the cluster may have a session at Discord, as after a first start that has failed.
func (f *facts) mayBeOnline() bool {
	return f.cluster != nil && f.cluster.hasBotToken && !f.hasNoShards()
}

// startsPreparedBot reports whether this run is to start a bot that an earlier run has installed and kept offline,
// because the old bot was still running then.
func (f *facts) startsPreparedBot() bool {
	waitsForStart := f.hasNoShards() || f.isStoppedForMove()
	return f.bringsData() && !f.worksInAdvance() && waitsForStart
}

// worksInAdvance reports whether the plan ends before the bot's start, because the old bot is running.
func (f *facts) worksInAdvance() bool {
	if !f.bringsData() || f.mayBeOnline() {
		return false
	}
	runs := func(id string, old *oldBot) bool {
		bots, _ := old.without(id, f.notBots())
		return len(bots.rivals) > 0
	}
	runsAtFrom := f.request.From != nil && runs(nodeName(f.request.From.Host), &f.oldAtFrom)
	runsOnHost := slices.ContainsFunc(f.machines, func(m *machine) bool { return runs(nodeName(m.host), &m.oldBot) })
	return runsAtFrom || runsOnHost || runs(here, &f.oldHere)
}

// isStoppedForMove reports whether an earlier run has stopped the worker, which now waits for its data.
func (f *facts) isStoppedForMove() bool {
	if f.cluster == nil {
		return false
	}
	stop := workerIn(&f.cluster.status).Stop
	return stop != nil && stop.Notice == moveNotice
}

// isInstalledInAdvance reports whether the stopped worker has the release that this run would deploy.
func (f *facts) isInstalledInAdvance() bool {
	return f.isStoppedForMove() && f.bringsData() && f.known.InstalledInAdvance == f.sumOfDeploy(f.releaseID)
}

// sumOfDeploy identifies a release together with what it was made from, of which the cluster tells only a part.
func (f *facts) sumOfDeploy(releaseID uint64) string {
	b := f.bot
	noCode := fileset.Changes{project.FileName: nil}
	for file := range b.packed.Set.All() {
		if fileset.Covers(b.data, file.Path) {
			noCode[file.Path] = nil
		}
	}
	inputs, _ := json.Marshal([]any{ // none of these types can fail
		releaseID, b.packed.Set.With(noCode).Sum(), f.request.Command, f.request.Install, b.build,
		f.request.from(), b.named, b.leave,
	})
	return sumOf(inputs)
}

// pathsInAdvance returns the paths that are replicated before the data comes. A file that is in the release stays there
// for now, since the build may read it.
func (b *botFolder) pathsInAdvance() []string {
	isInRelease := func(name string) bool {
		return slices.ContainsFunc(b.packed.Set.Paths(), func(file string) bool {
			return fileset.Within(file, name) && !filekind.Is(file, filekind.Database|filekind.Journal)
		})
	}
	return fileset.Roots(slices.DeleteFunc(slices.Clone(b.data), isInRelease), b.secretFiles)
}

// stayOffline has to come before the token, without which the nodes take neither files nor a release.
func (r *run) stayOffline(ctx context.Context, s step) error {
	return configure(ctx, r.client(s.via), func(c *fsm.Config) { c.Shards = noShards })
}

// deployStopped has the nodes install the release without starting it.
func (r *run) deployStopped(ctx context.Context, s step) error {
	client := r.client(s.via)
	if err := r.checkNeverServed(ctx, client); err != nil {
		return err
	}
	err := try(ctx, startWait, func(ctx context.Context) error { // a new node has yet to say that it has a worker
		_, err := client.Worker().Stop(ctx, api.StopOptions{Notice: moveNotice})
		return err
	})
	if err != nil {
		return err
	}
	if err := r.deployFirst(ctx, s); err != nil {
		if r.found.worksInAdvance() {
			r.printf("note: if the install or the build reads the bot's data, stop the old bot first\n")
		}
		return err
	}
	list, err := client.Releases().Progress(ctx, 0)
	if err != nil {
		return err
	}
	r.secrets.InstalledInAdvance = r.found.sumOfDeploy(currentID(&list))
	return r.secrets.Save()
}

// currentID returns the id of the current release, or 0.
func currentID(list *api.ReleaseList) uint64 {
	if i := slices.IndexFunc(list.Releases, func(r api.Release) bool { return r.Number == list.Current }); i >= 0 {
		return list.Releases[i].ID
	}
	return 0
}

func (r *run) startBot(ctx context.Context, s step) error {
	if err := r.noteDataIsIn(); err != nil {
		return err
	}
	if err := r.awaitHome(ctx, s.via); err != nil {
		return err
	}
	err := configure(ctx, r.client(s.via), func(c *fsm.Config) {
		if c.Shards == noShards {
			c.Shards = cmp.Or(r.found.settings()["BOTNODE_SHARDS"], "auto")
		}
	})
	if err != nil {
		return err
	}
	return r.withEnvFileNote(r.Resume(ctx, r.client(s.via)))
}

// finishMove has the user stop the old bot, and then plans and takes the remaining steps.
func (r *run) finishMove(ctx context.Context, done *plan) (*plan, error) {
	if err := r.checkBeforeStop(ctx, done); err != nil {
		return done, err
	}
	r.printf("\nAll is installed. Now stop the old bot; it is offline from then until its data is copied.\n")
	for _, each := range done.problems {
		r.printf("  %s\n", each.cure)
	}
	for _, step := range r.bot.docker.afterStop {
		r.printf("  then %s\n", step)
	}
	if r.Confirm == nil || r.Confirm(ctx) != nil {
		return done, errs.WithHint(cmp.Or(ctx.Err(), errOldBotRuns), "stop it, and run the same command again")
	}
	r.hasAgreedToStart = true
	if err := r.readBot(ctx); err != nil { // the old bot has written until its end
		return done, err
	}
	return r.round(ctx)
}

// checkBeforeStop finds what the next plan would refuse, while the old bot still answers.
func (r *run) checkBeforeStop(ctx context.Context, done *plan) error {
	if len(done.steps) > 0 { // they have changed what a look finds
		now, err := r.look(ctx)
		if err != nil {
			return err
		}
		if p := makePlan(now); p.obstacles() > 0 {
			r.printPlan(&plan{problems: p.problems[:p.obstacles()]})
			err := fmt.Errorf("%w: %s to mend first", errs.ErrRefused, plural.Of(p.obstacles(), "problem"))
			return errs.WithHint(err, "leave the old bot running, and run the same command again")
		}
	}
	if r.From == nil {
		return nil
	}
	return r.From.checkLinks(ctx, r.bot.data)
}
