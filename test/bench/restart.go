//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

// restart measures how soon the node of a bot ten times as large is ready after kill -9. It is one node: three would
// share the machine's cores while they take the guilds, and each reads the same from its disk.
func (g *goals) restart(ctx context.Context) error {
	const most = 5 * time.Second
	o := tenfoldWorld()
	p := benchBot(0, "")
	p.nodes = 1
	c, err := warmed(ctx, p, o)
	if err != nil {
		return err
	}
	defer c.close()
	if err := c.send(ctx, calm, 10*time.Second); err != nil {
		return err
	}
	node := c.nodes[0]
	members := node.members()
	memory := node.rss()
	if err := node.Kill(); err != nil {
		return err
	}
	begun := time.Now()
	if err := node.start(); err != nil {
		return err
	}
	if err := c.until(ctx, 2*time.Minute, func() bool { return c.healthy() && c.caughtUp(node) }); err != nil {
		return fmt.Errorf("the node hasn't come back: %w\n%s", err, c.logs())
	}
	if err := c.answered(ctx, 1); err != nil {
		return err
	}
	took := time.Since(begun)
	if got := node.members(); got < members {
		return fmt.Errorf("the node has %d members, and had %d before", got, members)
	}
	g.add(goal{
		what: fmt.Sprintf("a killed node answers again: %d guilds, %.1f million members",
			o.Guilds, float64(members)/1e6),
		ours: fmt.Sprintf("%.1f s", took.Seconds()), aim: fmt.Sprintf("%.0f s", most.Seconds()), met: took <= most,
	})
	g.add(goal{
		what: "its resident memory before, and after",
		ours: fmt.Sprintf("%.0f, %.0f MB", float64(memory)/1e6, float64(node.rss())/1e6),
	})
	return nil
}
