package setup

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// This file gives the cluster what the bot had from pm2.

const (
	// carrierPrefix begins the name of the admin token that sets pm2's variables. The cluster records that name with
	// each variable, so a later run can tell them from those that the owner has set since.
	carrierPrefix = "setup-pm2-"
	// carrierLife ends such a token if the run is killed before it has revoked it.
	carrierLife = 10 * time.Minute
)

// carryOver sets the variables and the keys. It keeps what the owner has set after a failed first start.
func (r *run) carryOver(ctx context.Context, s step) error {
	client := r.client(s.via)
	err := r.checkNeverServed(ctx, client)
	if errors.Is(err, errServedMeanwhile) { // an interrupted run has got as far as its deploy
		r.printf("the bot has begun to run in the cluster meanwhile, and keeps its variables\n")
		return nil
	}
	if err != nil {
		return err
	}
	if err := r.setVariables(ctx, s.via); err != nil {
		return err
	}
	maxMemory, restartAt, _ := r.bot.former.limits() // the plan has named the faults
	return configure(ctx, client, func(c *fsm.Config) {
		c.WorkerMaxMemory = keptOr(r, link.KeyMaxMemory, c.WorkerMaxMemory, maxMemory)
		c.WorkerRestartAt = keptOr(r, link.KeyRestartAt, c.WorkerRestartAt, restartAt)
	})
}

// keptOr returns the value that the cluster has for a key, or else pm2's.
func keptOr[T comparable](r *run, key string, have, want T) T {
	var none T
	if have == none {
		return want
	}
	if want != none && have != want {
		r.printf("the cluster keeps its own %s; `botnode config set` changes it\n", key)
	}
	return have
}

func (r *run) setVariables(ctx context.Context, m *machine) error {
	app := r.bot.former.app
	set := maps.Clone(app.Env)
	for name, value := range set {
		if app.Token != "" && pm2.TokenIn(value) == app.Token { // the file's token may be that of a bot for tests
			set[name] = strings.Replace(value, app.Token, r.token, 1)
		}
	}
	_, owners, err := variablesOf(ctx, r.client(m))
	if err != nil {
		return err
	}
	for _, name := range owners {
		if _, isSet := set[name]; isSet {
			r.printf("the cluster keeps its own %s; `botnode env set %s` replaces it\n", name, name)
			delete(set, name)
		}
	}
	if len(set) == 0 {
		return nil
	}
	var token api.Token
	err = try(ctx, startWait, func(ctx context.Context) (err error) {
		name := carrierPrefix + strings.ToLower(rand.Text()[:6])
		token, err = r.client(m).CreateAdminToken(ctx, name, api.AdminDeploy, carrierLife)
		return err
	})
	if err != nil {
		return err
	}
	defer func() { _ = r.client(m).RevokeAdminToken(ctx, token.Name) }() // otherwise it expires
	carrier := r.client(m)
	carrier.Token = token.Token
	return try(ctx, startWait, func(ctx context.Context) error { // a new node has yet to say that it takes deploys
		_, err := carrier.ChangeEnv(ctx, api.EnvChange{Set: set, NoRestart: true})
		return err
	})
}

// variablesOf returns the names of the variables that setup has carried over, and of all others.
func variablesOf(ctx context.Context, client *api.Client) (carried, owners []string, err error) {
	var env api.Env
	err = try(ctx, startWait, func(ctx context.Context) (err error) {
		env, err = client.Env(ctx)
		return err
	})
	for _, v := range env.Variables {
		if strings.HasPrefix(v.By, carrierPrefix) {
			carried = append(carried, v.Name)
		} else {
			owners = append(owners, v.Name)
		}
	}
	return carried, owners, err
}

// dropCarried removes what has come with an earlier choice of the bot's data, so that two copies never mix.
func (r *run) dropCarried(ctx context.Context, m *machine) error {
	err := try(ctx, startWait, func(ctx context.Context) error {
		carried, _, err := variablesOf(ctx, r.client(m))
		if err == nil && len(carried) > 0 {
			_, err = r.deployer(m).ChangeEnv(ctx, api.EnvChange{Unset: carried, NoRestart: true})
		}
		return err
	})
	if err != nil {
		return err
	}
	return configure(ctx, r.client(m), func(c *fsm.Config) {
		c.WorkerMaxMemory = 0
		c.WorkerRestartAt = ""
	})
}
