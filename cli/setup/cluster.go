package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

const (
	pollEvery = 200 * time.Millisecond
	// requestTimeout bounds one attempt at a request that a node answers quickly.
	requestTimeout = 20 * time.Second
	// leaderWait is how long a look waits for nodes that may just be electing their leader.
	leaderWait = 15 * time.Second
)

// cluster is what a cluster with a leader says about itself.
type cluster struct {
	status      api.Status
	config      fsm.Config
	hasBotToken bool
	// hasReleases says that somebody has deployed, and served that the bot has run with a release.
	hasReleases, served bool
	// command is that of the current release, or nil if the nodes run their own.
	command []string
	// knowsProject says that the cluster has issued the project's tokens, and hasn't revoked them.
	knowsProject bool
	// localNames are the variables of its .env with a local address. Only a run that changes the hosts reads them.
	localNames []string
}

// node returns a member by its id.
func (c *cluster) node(id string) (api.Node, bool) {
	i := slices.IndexFunc(c.status.Nodes, func(n api.Node) bool { return n.ID == id })
	if i < 0 {
		return api.Node{}, false
	}
	return c.status.Nodes[i], true
}

func clientOf(t *tunnel.Tunnel, token string) *api.Client {
	return &api.Client{BaseURL: tunnel.URL, Token: token, HTTP: &http.Client{Transport: t}}
}

// try repeats a request until it succeeds, for at most wait. It returns the last error that isn't only the end of the
// wait.
func try(ctx context.Context, wait time.Duration, request func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	tell := waitTeller(ctx)
	_ = pause.Poll(ctx, pollEvery, func() bool { // last says more than the context's error
		once, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		err := request(once)
		if err == nil || ctx.Err() == nil || last == nil {
			last = err
			tell(err)
		}
		return err == nil
	})
	if last == nil && errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return last
}

// lookAtCluster asks the running members about their cluster, until one with a leader answers.
func (r *run) lookAtCluster(ctx context.Context, f *facts) {
	running := slices.DeleteFunc(f.members(), func(m *machine) bool { return !m.active || m.record == nil })
	if len(running) == 0 {
		return
	}
	r.tunnelTo(running[0]).AwaitLogin(ctx)
	f.clusterErr = try(ctx, leaderWait, func(ctx context.Context) (err error) {
		for _, m := range running {
			if f.cluster, err = r.readCluster(ctx, r.client(m)); err != nil {
				continue
			}
			if f.getsOtherHosts() {
				f.cluster.localNames = readLocalNames(ctx, r.client(m))
			}
			return nil
		}
		return err
	})
	f.hasOutdatedAddrs = f.cluster == nil && r.hasOutdatedAddrs(ctx, running)
}

func (r *run) readCluster(ctx context.Context, client *api.Client) (*cluster, error) {
	st, err := client.Status(ctx, false)
	if err != nil {
		return nil, err
	}
	if st.Leader == nil {
		return nil, fmt.Errorf("%s has no leader, with %d of the %d nodes that it needs", st.ID,
			st.Quorum.Have, st.Quorum.Need)
	}
	// This read waits for all that is committed, so the ones below are up to date too.
	releases, releasesErr := client.Releases().Progress(ctx, 0)
	token, tokenErr := client.BotToken(ctx)
	tokens, tokensErr := client.AdminTokens(ctx)
	config, configErr := readConfig(ctx, client)
	ranInGo, ranErr := r.hasRunInGo(ctx, client)
	if err := cmp.Or(releasesErr, tokenErr, tokensErr, configErr, ranErr); err != nil {
		return nil, err
	}
	issued := func(text string) bool {
		own, ok := trust.ParseAdminToken(text)
		return ok && slices.ContainsFunc(tokens, func(t api.Token) bool { return t.Name == own.Name })
	}
	return &cluster{
		status: st, config: config, hasBotToken: token.Sealed, command: currentCommand(&releases),
		hasReleases:  ranInGo || len(releases.Releases) > 0,
		served:       ranInGo || slices.ContainsFunc(releases.Releases, hasServed),
		knowsProject: issued(r.secrets.AdminToken) && issued(r.secrets.DeployToken),
	}, nil
}

// hasRunInGo reports whether the bot is in Go, and has had a session. Such a bot has no releases to tell that it has
// served. The status may be stale, so call this after a read that waits for all that is committed.
func (r *run) hasRunInGo(ctx context.Context, client *api.Client) (bool, error) {
	if !r.inGo {
		return false, nil
	}
	st, err := client.Status(ctx, false)
	return slices.ContainsFunc(st.Bots, func(b api.Bot) bool { return b.UserID != "" }), err
}

var errServedMeanwhile = fmt.Errorf("%w: the bot has begun to run in the cluster meanwhile, and keeps its data",
	errs.ErrRefused)

// checkNeverServed keeps a step from replacing the data of a bot that another run has started since the look.
func (r *run) checkNeverServed(ctx context.Context, client *api.Client) error {
	served := false
	err := try(ctx, startWait, func(ctx context.Context) error {
		list, listErr := client.Releases().Progress(ctx, 0)
		ranInGo, ranErr := r.hasRunInGo(ctx, client)
		served = ranInGo || slices.ContainsFunc(list.Releases, hasServed)
		return cmp.Or(listErr, ranErr)
	})
	if err == nil && served {
		return errServedMeanwhile
	}
	return err
}

func hasServed(release api.Release) bool {
	served := []string{api.ReleaseTrial, api.ReleaseLive, api.ReleaseReplaced, api.ReleaseCrashed}
	return slices.Contains(served, release.State)
}
