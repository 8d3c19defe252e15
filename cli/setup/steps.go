package setup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file takes the steps that concern hosts and members. Each step waits for its own effect.

const (
	// startWait is how long a node may take to answer after its start, and a cluster to take a command.
	startWait = time.Minute
	// catchUpWait is how long a node may take to get the cluster's state.
	catchUpWait = 10 * time.Minute
)

// hintJournal says where the nodes of some machines have logged why they fail.
func hintJournal(machines ...*machine) string {
	command := func(m *machine) string { return "`journalctl -u " + m.instance.Name() + "`" }
	return "on the host, " + perHost(machines, command) + " says why"
}

func (r *run) take(ctx context.Context, s step) error {
	actions := map[action]func(context.Context, step) error{
		getBinary: r.getBinary, startNode: r.install, install: r.install, create: r.create,
		dropNode: r.dropNode, join: r.join, leave: r.leave, retire: r.retire, restart: r.restart,
		storeToken: r.storeToken, restore: r.restore, remember: r.remember,
		bringData: r.bringData, deployCode: r.deploy, deployCommand: r.deployCommand,
		saveBackup: r.saveBackup, verify: r.verify, carryOver: r.carryOver, setHome: r.setHome,
		stayOffline: r.stayOffline, deployStopped: r.deployStopped, startBot: r.startBot, fetchFiles: r.fetchFiles,
		stopBot: r.stopBot, export: r.export, turnOff: r.turnOff, uninstall: r.uninstall, forget: r.forget,
		markUpToDate: r.markUpToDate, introduce: r.introduce, awaitNodes: r.awaitNodes,
	}
	return actions[s.action](r.tellingOfWaits(ctx), s)
}

// install puts a node's files on its host, starts the node anew, and waits until it answers.
func (r *run) install(ctx context.Context, s step) (err error) {
	s.on.startedAddr = s.record.Addr
	if s.record.Go != nil {
		return r.installGo(ctx, s)
	}
	files := s.record.files()
	if s.binary != nil {
		if files["botnode"], err = r.binaries.get(ctx, s.binary); err != nil {
			return err
		}
	}
	if err := s.on.putAndRestart(ctx, s.record, files); err != nil {
		return err
	}
	err = try(ctx, startWait, func(ctx context.Context) error {
		_, err := r.client(s.on).Status(ctx, false)
		return err
	})
	if err != nil {
		return errs.WithHint(fmt.Errorf("the node on %s doesn't start: %w", s.on.host, err), hintJournal(s.on))
	}
	return nil
}

// putAndRestart runs scripts/install.sh with the files of a record.
func (m *machine) putAndRestart(ctx context.Context, c *record, files map[string][]byte) error {
	archive, err := archiveOf(files)
	if err != nil {
		return err
	}
	args := []string{c.Bot}
	if c.Go != nil {
		args = append(args, m.recordsSum)
	}
	install := ssh.Script{Text: m.script("owner", "records", "install"), Args: args, Root: true, Stdin: archive}
	out, err := output(ctx, m.host, install)
	if err != nil {
		return err
	}
	m.recordsSum = cmp.Or(valuesOf(out, "records")...)
	out = strings.TrimSpace(out)
	m.token = out[strings.LastIndexByte(out, '\n')+1:]
	return nil
}

func archiveOf(files map[string][]byte) (*bytes.Buffer, error) {
	var archive bytes.Buffer
	zipped, _ := gzip.NewWriterLevel(&archive, gzip.BestSpeed) // the level is valid
	w := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o700, Size: int64(len(files[name]))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(files[name]); err != nil {
			return nil, err
		}
	}
	return &archive, errors.Join(w.Close(), zipped.Close())
}

func (r *run) create(ctx context.Context, s step) error {
	return try(ctx, startWait, func(ctx context.Context) error {
		_, err := r.client(s.on).Init(ctx)
		return err
	})
}

// dropNode removes a member. The cluster refuses that while it takes the member for alive.
func (r *run) dropNode(ctx context.Context, s step) error {
	return try(ctx, startWait, func(ctx context.Context) error {
		members, err := r.client(s.via).Nodes(ctx)
		i := slices.IndexFunc(members, func(n api.Node) bool { return n.ID == s.node })
		if err != nil || i < 0 {
			return err
		}
		// A node that has missed the answer to its join counts as alive, although it has no cluster.
		isHalfJoined := false
		// The join of a run that was killed may have gone on since the look.
		if s.on != nil && s.on.id == s.node {
			if st, err := r.client(s.on).Status(ctx, false); err != nil || st.ClusterID != "" {
				return err
			}
			isHalfJoined = !members[i].Voter && members[i].ClusterAddr == s.on.clusterAddr()
		}
		return r.client(s.via).RemoveNode(ctx, s.node, isHalfJoined)
	})
}

func (r *run) join(ctx context.Context, s step) error {
	member := r.client(s.via)
	var token api.JoinToken
	err := try(ctx, startWait, func(ctx context.Context) (err error) {
		token, err = member.CreateJoinToken(ctx, catchUpWait+startWait)
		return err
	})
	if err != nil {
		return err
	}
	defer func() { _ = member.RevokeJoinToken(ctx, token.ID) }() // otherwise it expires
	joining, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	// An attempt may take long, but none begins after startWait.
	err = try(ctx, startWait, func(context.Context) error { //nolint:contextcheck // see above
		result, err := r.client(s.on).Join(joining, s.via.joinAddr(), token.Token, nil)
		if err == nil && result.Already {
			return member.SetVoter(joining, s.on.id, true) // somebody may have demoted it
		}
		return err
	})
	if errors.Is(err, errs.ErrUnreachable) {
		ports := perHost([]*machine{s.via, s.on}, (*machine).port)
		return errs.WithHint(err, "let the hosts reach each other by TCP and UDP, at port "+ports)
	}
	if err != nil {
		return err
	}
	return r.awaitVoters(ctx, s.on, func(n api.Node) bool { return n.ID == s.on.id })
}

// joinAddr returns where a member listens now. With --addr, that changes only at its restart.
func (m *machine) joinAddr() string {
	if m.record == nil || m.cluster() == "" {
		return m.clusterAddr()
	}
	return net.JoinHostPort(cmp.Or(m.startedAddr, m.record.Addr), m.port())
}

// awaitVoters waits until one node sees that the chosen members vote, and have caught up.
func (r *run) awaitVoters(ctx context.Context, at *machine, chosen func(api.Node) bool) error {
	err := try(ctx, catchUpWait, func(ctx context.Context) error {
		st, err := r.client(at).Status(ctx, false)
		if err != nil {
			return err
		}
		if st.Leader == nil || !slices.ContainsFunc(st.Nodes, chosen) {
			return withCauses(fmt.Errorf("%w: the node on %s has no leader", errs.ErrNotHealthy, at.host), &st)
		}
		for _, n := range st.Nodes {
			if chosen(n) && (!n.Voter || !hasCaughtUp(n)) {
				err := fmt.Errorf("%w: the node %s is down, or hasn't caught up", errs.ErrNotHealthy, n.ID)
				return withCauses(err, &st)
			}
		}
		return nil
	})
	if err != nil {
		return errs.WithHint(err, hintJournal(r.found.wanted()...))
	}
	return nil
}

func hasCaughtUp(n api.Node) bool {
	return n.Alive && !n.CatchingUp && !n.Lagging && n.State != "unknown"
}

// awaitAll waits until all members are up, so that the cluster can do without one.
func (r *run) awaitAll(ctx context.Context, at *machine) error {
	return r.awaitVoters(ctx, at, func(api.Node) bool { return true })
}

// awaitSpares waits until another node could take over the bot.
func (r *run) awaitSpares(ctx context.Context, at *machine) error {
	if err := r.awaitAll(ctx, at); err != nil {
		return err
	}
	begun := time.Now()
	return try(ctx, installWait, func(ctx context.Context) error {
		st, err := r.client(at).Status(ctx, false)
		if err != nil || len(st.Bots) == 0 || st.Bots[0].Worker == nil {
			return err
		}
		copies := st.Bots[0].Worker.Copies
		for _, n := range st.Nodes {
			i := slices.IndexFunc(copies, func(c api.WorkerCopy) bool { return c.Node == n.ID })
			isInstalling := i >= 0 && copies[i].Obstacle == api.WorkerInstalling
			mayYetOffer := i < 0 && time.Since(begun) < startWait // a node that has just started offers a copy soon
			if isInstalling || mayYetOffer {
				err := fmt.Errorf("%w: the node %s is still installing the bot", errs.ErrNotHealthy, n.ID)
				return withCauses(err, &st)
			}
		}
		return nil
	})
}

func (r *run) leave(ctx context.Context, s step) error {
	if err := r.awaitSpares(ctx, s.via); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	return r.client(s.on).Leave(ctx)
}

func (r *run) retire(ctx context.Context, s step) error {
	return ssh.Run(ctx, s.on.host, ssh.Script{
		Text: s.on.script("owner", "retire"), Args: []string{s.on.record.Bot}, Root: true,
	})
}

// restart is an install while all other members are up. The next step begins only when this member is back.
func (r *run) awaitNodes(ctx context.Context, s step) error { return r.awaitAll(ctx, s.on) }

func (r *run) restart(ctx context.Context, s step) error {
	if err := r.awaitSpares(ctx, s.on); err != nil {
		return err
	}
	if err := r.install(ctx, s); err != nil {
		return err
	}
	return r.awaitAll(ctx, s.on)
}
