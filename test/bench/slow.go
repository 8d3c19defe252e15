//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"os/exec"
	"time"

	"github.com/botnode/botnode/internal/testkit/netlab"
)

// What cheap machines in one region have.
const (
	slowSync      = 10 * time.Millisecond
	nodeRoundTrip = 5 * time.Millisecond
)

// slow measures the answers of three nodes whose disks are slow, and who are apart.
func (g *goals) slow(ctx context.Context, d time.Duration) error {
	p := benchBot(0, "")
	var err error
	if p.wrapper, err = delaySyncs(slowSync); err != nil {
		return err
	}
	p.apart = true
	c, err := warmed(ctx, p, ordinaryWorld())
	if err != nil {
		return err
	}
	defer c.close()
	m := c.nodes[0].metrics()
	mean := m.sum("botnode_log_append_seconds_sum", "") / m.sum("botnode_log_append_seconds_count", "")
	if math.IsNaN(mean) || mean < slowSync.Seconds() {
		return fmt.Errorf("an append takes %.1f ms: the log doesn't sync with the calls that are delayed", 1000*mean)
	}
	c.net.Break(netlab.Fault{From: nodeHosts, To: nodeHosts, Link: netlab.Link{Delay: nodeRoundTrip / 2}})
	var a answers
	if a.command, err = c.commandWaits(ctx, d); err != nil {
		return err
	}
	if a.message, err = c.messageWaits(ctx, d); err != nil {
		return err
	}
	command := goal{what: "syncs of 10 ms, nodes 5 ms apart: answer to a command", ours: a.command.String()}
	message := goal{what: "the same: answer to a message", ours: a.message.String()}
	if fast := g.sides[threeNodes]; fast != nil {
		most := waits{30, 30}
		command = command.beside(a.command, fast.command, most)
		message = message.beside(a.message, fast.message, most)
		command.compared += " to botnode above"
		message.compared += " to botnode above"
	}
	g.add(command)
	g.add(message)
	return nil
}

// delaySyncs returns a command that runs a program with slow syncs. The program keeps the process's id (-D), and the
// kernel stops it for no other call (--seccomp-bpf).
func delaySyncs(delay time.Duration) ([]string, error) {
	strace, err := exec.LookPath("strace")
	if err != nil {
		return nil, fmt.Errorf("strace is %w", errMissing)
	}
	return []string{
		strace, "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
		"-e", fmt.Sprint("inject=fsync,fdatasync:delay_exit=", delay.Microseconds()),
	}, nil
}
