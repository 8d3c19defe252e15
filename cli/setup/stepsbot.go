package setup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// This file takes the steps that bring the bot into its cluster.

const (
	// installWait is how long the nodes may take to install a release.
	installWait = 30 * time.Minute
	// workerWait is how long the bot may take to start, once its release is installed.
	workerWait = 3 * time.Minute
)

func (r *run) storeToken(ctx context.Context, s step) error {
	return try(ctx, startWait, func(ctx context.Context) error { return r.client(s.via).SetBotToken(ctx, r.token) })
}

// remember writes the project's files. The secrets come first, because a project file without them looks like a
// colleague's, whose cluster is lost.
func (r *run) remember(ctx context.Context, s step) error {
	client := r.client(s.via)
	st, err := client.Status(ctx, false)
	if err != nil {
		return err
	}
	if known := r.found.cluster; known == nil || !known.knowsProject {
		// The cluster takes a token for deploys only when it has one for admins.
		if r.secrets.AdminToken, err = createToken(ctx, client, api.AdminAll); err != nil {
			return err
		}
		if r.secrets.DeployToken, err = createToken(ctx, client, api.AdminDeploy); err != nil {
			return err
		}
	}
	r.secrets.Cluster = st.ClusterID
	r.secrets.Hosts = r.found.wantedNodes()
	r.secrets.BotToken = r.token
	r.secrets.Folder = cmp.Or(r.secrets.Folder, r.Dir)
	r.secrets.NodeSettings = r.found.settings()
	r.secrets.NotBots = r.found.notBots()
	if from := r.from(); from != "" && from != r.secrets.From {
		r.secrets.From = from
		r.secrets.FromPending = true
	}
	if err := r.secrets.Save(); err != nil {
		return err
	}
	r.file.Hosts = r.Hosts
	r.file.Command = r.Command
	r.file.InGo = r.inGo
	return r.file.Save()
}

// createToken makes a token with a new name, since a killed run may have made one whose secret nobody has.
func createToken(ctx context.Context, client *api.Client, right api.AdminRight) (string, error) {
	var token api.Token
	err := try(ctx, startWait, func(ctx context.Context) (err error) {
		name := "setup-" + right.String() + "-" + strings.ToLower(rand.Text()[:6])
		token, err = client.CreateAdminToken(ctx, name, right, 0)
		return err
	})
	return token.Token, err
}

// deployer returns a client with the right to deploy, which a node's own token lacks.
func (r *run) deployer(m *machine) *api.Client {
	client := r.client(m)
	client.Token = r.secrets.DeployToken
	return client
}

// bringData sends the bot's data and secrets before its first start, and only the secrets while the old bot runs.
//
// What the cluster has is replaced with this folder's only once, and only if the user has chosen this folder. It is
// always replaced with the old server's, because the bot hasn't run in the cluster yet, and may have run on there since
// an earlier attempt. A path is replaced as a whole, and a new choice also takes the place of all other paths, so that
// two copies never mix.
func (r *run) bringData(ctx context.Context, s step) error {
	var have api.FileList
	err := try(ctx, startWait, func(ctx context.Context) (err error) { // a new node has yet to say that it takes files
		have, err = r.deployer(s.via).Files().Sums(ctx)
		return err
	})
	if err != nil {
		return err
	}
	paths := fileset.Roots(r.bot.data, r.bot.secretFiles)
	replicated := slices.Clone(paths)
	if r.found.worksInAdvance() {
		paths = fileset.Roots(r.bot.secretFiles)
		replicated = r.bot.pathsInAdvance()
	}
	dropsEarlier := r.secrets.FromPending && !r.found.isInstalledInAdvance()
	if r.From == nil && !r.secrets.FromPending && r.found.mayBeOnline() {
		paths = slices.DeleteFunc(paths, func(name string) bool {
			kept := slices.ContainsFunc(have.Files, func(f api.File) bool { return fileset.Within(f.Path, name) })
			if kept {
				r.printf("the cluster keeps its own %s; `botnode files put %s` replaces it\n", name, pathWord(name))
			}
			return kept
		})
	}
	set, err := r.loadData(ctx, paths)
	if err != nil {
		return err
	}
	err = r.checkNeverServed(ctx, r.client(s.via))
	if errors.Is(err, errServedMeanwhile) && !r.secrets.FromPending { // an interrupted run has got as far as its deploy
		r.printf("the bot has begun to run in the cluster meanwhile, and keeps its data\n")
		return nil
	}
	if err != nil {
		return err
	}
	if dropsEarlier {
		paths = fileset.Roots(paths, have.Paths)
	}
	isLeftOver := func(f api.File) bool { return fileset.Covers(paths, f.Path) && set.Get(f.Path) == nil }
	if slices.ContainsFunc(have.Files, isLeftOver) {
		err = putFiles(ctx, r.client(s.via), set, paths)
	} else {
		err = putFiles(ctx, r.deployer(s.via), set, nil)
	}
	if err != nil {
		return err
	}
	if dropsEarlier {
		if err := removeOtherPaths(ctx, r.client(s.via), have.Paths, set); err != nil {
			return err
		}
		if err := r.dropCarried(ctx, s.via); err != nil {
			return err
		}
	}
	return addPaths(ctx, r.client(s.via), replicated)
}

// removeOtherPaths ends the replication of those paths in which a set has no file.
func removeOtherPaths(ctx context.Context, client *api.Client, paths []string, set fileset.Set) error {
	others := slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return slices.ContainsFunc(set.Paths(), func(name string) bool { return fileset.Within(name, path) })
	})
	if len(others) == 0 {
		return nil
	}
	return client.Files().Remove(ctx, others...)
}

// loadData reads the source, unless the bot has been started there again since the look.
func (r *run) loadData(ctx context.Context, paths []string) (fileset.Set, error) {
	if r.From != nil && !r.found.worksInAdvance() {
		old, err := r.From.oldBot(ctx, r.mark())
		if err != nil {
			return fileset.Set{}, err
		}
		id := nodeName(r.From.Host)
		if bots, _ := old.without(id, r.found.notBots()); len(bots.rivals) > 0 {
			first := bots.rivals[0]
			err := fmt.Errorf("%w: the bot runs again in %s, as process %s", errs.ErrRefused, r.From, first.pid)
			return fileset.Set{}, errs.WithHint(err, first.cure()+"; "+notBotHint(id, first.folder, first.name))
		}
	}
	return r.bot.source.load(ctx, paths)
}

// putFiles adds files to the replicated ones, all at once. It removes the other files in the paths of replaces, which
// takes the right admin. The cluster saves what is replaced.
func putFiles(ctx context.Context, client *api.Client, set fileset.Set, replaces []string) (err error) {
	if set.Len() == 0 {
		return nil
	}
	archive := filetar.Stream(set, nil)
	defer func() { _ = archive.Close() }() // it was only read
	id := mathrand.Uint64() | 1            //nolint:gosec // it needn't be secret
	var number uint64
	if len(replaces) > 0 {
		number, err = client.Files().Restore(ctx, archive, id, replaces)
	} else {
		number, err = client.Files().Put(ctx, archive, id)
	}
	if err != nil {
		return err
	}
	var now api.FileList
	err = try(ctx, workerWait, func(ctx context.Context) (err error) {
		if now, err = client.Files().Summary(ctx); err == nil && now.PutWaits {
			err = fmt.Errorf("%w: the files wait for the end of the bot's process", errs.ErrNotReady)
			err = askForCauses(ctx, client, err)
		}
		return err
	})
	if err == nil && now.DroppedPut == number {
		return fmt.Errorf("%w: the files weren't taken: %s", errs.ErrRefused, cmp.Or(now.Unreplicated, "too large"))
	}
	return err
}

// addPaths has the cluster replicate those paths too that had no files to send.
func addPaths(ctx context.Context, client *api.Client, paths []string) error {
	now, err := client.Files().Summary(ctx)
	if missing := fileset.Uncovered(now.Paths, paths); err == nil && len(missing) > 0 {
		return client.Files().Add(ctx, missing...)
	}
	return err
}

func (r *run) deploy(ctx context.Context, s step) error {
	if err := r.noteDataIsIn(); err != nil {
		return err
	}
	return r.deployFirst(ctx, s)
}

func (r *run) noteDataIsIn() error {
	if !r.secrets.FromPending {
		return nil
	}
	r.secrets.FromPending = false
	return r.secrets.Save()
}

func (r *run) deployFirst(ctx context.Context, s step) error {
	if err := r.rememberFolders(); err != nil {
		return err
	}
	if err := r.awaitHome(ctx, s.via); err != nil {
		return err
	}
	return r.deployWith(ctx, s, r.bot.build, "--secrets=false", "--now")
}

// deployCommand guesses no build, since that would replace the one that the cluster remembers.
func (r *run) deployCommand(ctx context.Context, s step) error { return r.deployWith(ctx, s, r.Build) }

func (r *run) deployWith(ctx context.Context, s step, build *string, flags ...string) error {
	if r.Install != nil {
		flags = append(flags, "--install="+*r.Install)
	}
	if build != nil {
		flags = append(flags, "--build="+*build)
	}
	for _, name := range r.Include {
		flags = append(flags, "--include="+name)
	}
	return r.withEnvFileNote(r.Deploy(ctx, r.deployer(s.via), flags))
}

func (r *run) withEnvFileNote(err error) error {
	if note := r.bot.envFileNote(); err != nil && note != "" { // the bot may have crashed for lack of a variable
		r.printf("note: %s\n", note)
	}
	return err
}
