//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

// library is another library and the folder of its bot in the client tests, which
// answers "!ping X". What is run of discord.js is discordjs.mjs.
type library struct{ name, dir string }

// libraries are those that botnode is measured beside; the first is the one for
// what is measured of one alone.
var libraries = []library{{"discord.js", "discordjs"}, {"discordgo", "discordgo"}, {"disgo", "disgo"}}

// peers names those of the libraries that are measured in this run.
var peers string

// errMissing says that a library can't be run here.
var errMissing = errors.New("no Node.js here")

// errSlow says that a library hasn't taken its guilds in time. That is a result, and ends no run.
var errSlow = errors.New("it hasn't taken all guilds within 4 minutes")

// program gets a library and returns its bot, built into dir if it is in Go.
func (l library) program(ctx context.Context, dir string) (*exec.Cmd, error) {
	from := filepath.Join("test/clients", l.dir) // relative to the repository's root
	get := exec.CommandContext(ctx, "npm", "ci", "--no-audit", "--no-fund", "--loglevel=error")
	run := exec.CommandContext(ctx, "node", "../../bench/discordjs.mjs")
	if l.name != "discord.js" {
		bin := filepath.Join(dir, l.dir)
		get = exec.CommandContext(ctx, "go", "build", "-o", bin, ".")
		run = exec.CommandContext(ctx, bin)
	} else if _, err := exec.LookPath("npm"); err != nil {
		return nil, errMissing
	}
	get.Dir, run.Dir = from, from
	if out, err := get.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", l.name, err, out)
	}
	return run, nil
}

// alone starts a simulated Discord and one process of a library's bot, and waits
// until it has heard of every guild.
func alone(ctx context.Context, l library, o sim.Options) (_ *cluster, err error) {
	c := &cluster{sim: sim.New(o)}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	if c.dir, err = os.MkdirTemp("", "botnode-bench-"); err != nil {
		return nil, err
	}
	cmd, err := l.program(ctx, c.dir)
	if err != nil {
		return nil, err
	}
	if err := c.sim.Start(); err != nil {
		return nil, err
	}
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Env = append(os.Environ(), "API="+strings.TrimSuffix(c.sim.APIURL(), "/v10"), "TOKEN="+c.sim.Token())
	cmd.Env = append(cmd.Env, "SHARD_TOTAL="+strconv.Itoa(max(1, o.Shards)))
	if o.Presences > 0 { // without this intent Discord doesn't send the members
		cmd.Env = append(cmd.Env, fmt.Sprint("INTENTS=", int(discord.IntentsAll)))
	}
	c.begun = time.Now()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c.nodes = []*proc{{id: l.name, cmd: cmd}}
	if err := c.until(ctx, 4*time.Minute, func() bool { return c.heard(max(1, o.Shards)) }); err != nil {
		if ctx.Err() == nil && len(c.sim.LiveSessions()) > 0 {
			return nil, errSlow
		}
		return nil, fmt.Errorf("%s doesn't connect: %w", l.name, err)
	}
	return c, nil
}

// heard reports whether a client has a session for each shard and was sent all guilds.
func (c *cluster) heard(shards int) bool {
	live := slices.DeleteFunc(c.sim.LiveSessions(), func(s sim.SessionState) bool { return !s.Connected })
	for _, s := range live {
		if s.Pending > 0 || s.Seq == 0 { // before READY no guild is pending yet
			return false
		}
	}
	return len(live) == shards
}

// beside measures one unreplicated process of each library: a shared machine's
// figures change from hour to hour, but not so much the ratio of two of the same
// minutes.
func beside(ctx context.Context, t *table, list []library, o sim.Options, measure func(c *cluster, t column) error) error {
	for _, l := range list {
		if !named(peers, l.name) {
			continue
		}
		c, err := alone(ctx, l, o)
		if errors.Is(err, errMissing) || errors.Is(err, errSlow) {
			fmt.Fprintf(os.Stderr, "  %s is skipped: %v\n", l.name, err)
			continue
		}
		if err != nil {
			return err
		}
		err = measure(c, t.of(l.name, ""))
		c.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// compare measures a cluster of botnode, and then each library.
func compare(ctx context.Context, t *table, p program, list []library, o sim.Options, measure func(c *cluster, t column) error) error {
	c, err := newCluster(ctx, p, o)
	if err != nil {
		return err
	}
	err = measure(c, t.of(ours, ""))
	c.close()
	if err != nil {
		return err
	}
	return beside(ctx, t, list, o, measure)
}

// foreign measures the other libraries under the load of the cluster run, and when they are idle.
func foreign(ctx context.Context, t *table, events int) error {
	return beside(ctx, t, libraries, firehoseOptions(), func(c *cluster, t column) error {
		if err := c.idle(ctx, t); err != nil {
			return err
		}
		// As for the cluster: the first, shorter run warms the process up.
		if err := c.floodClient(ctx, events/2); err != nil {
			return err
		}
		cpu, begun := c.cpu(), time.Now()
		if err := c.floodClient(ctx, events); err != nil {
			return err
		}
		took, used := time.Since(begun), c.cpu()-cpu
		// A library decodes each event whoever listens, so its one bot stands beside all of ours.
		for _, name := range []string{noHandler, oneFilter, oneHandler} {
			t.add(eventRate+name, "", "%.0f", float64(events)/took.Seconds())
			t.add(eventCPU+name, "", "%.1f us", float64(used.Microseconds())/float64(events))
		}
		return nil
	})
}

// floodClient sends n events, and waits until pings behind them are answered:
// a client takes the events of a session in order.
func (c *cluster) floodClient(ctx context.Context, n int) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "firehose", N: n}); err != nil {
		return err
	}
	return c.answered(ctx, 60)
}

// answered waits until a client has answered n pings, and so has taken all that came before them.
func (c *cluster) answered(ctx context.Context, n int) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 1000, N: n}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return c.sim.Ledger().WaitAnswered(ctx)
}
