package testworker

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// Channel is the link on which a spread manager and its children exchange data.
type Channel struct {
	p    *Process
	link *link.Conn
}

// OpenChannel opens the process's channel. As an add-on does, it ends the process with the code 1 if that fails.
func (p *Process) OpenChannel() *Channel {
	opened, err := p.connect(link.PathChannel, link.Message{Op: link.OpHello})
	if err != nil {
		p.Exit(1)
	}
	return &Channel{p, opened}
}

// Receive returns the next link.OpPeers or link.OpData. It ends the process with the code 1 when the link has ended.
func (c *Channel) Receive() link.Message {
	m, err := c.link.Receive(0)
	if err != nil {
		c.p.Exit(1)
	}
	c.p.awaitTurn()
	return m
}

// Launch asks the nodes to run the script as a child for some shards.
func (c *Channel) Launch(shards fsm.ShardList) {
	part := &link.Part{Shards: shards.IDs, Total: shards.Total, Launch: `{"command":["scripted"]}`}
	c.send(link.Message{Op: link.OpLaunch, Part: part})
}

// Send adds data to the stream to a peer.
func (c *Channel) Send(peer uint64, data []byte) {
	c.send(link.Message{Op: link.OpData, Copy: peer, Data: data})
}

func (c *Channel) send(m link.Message) {
	c.p.awaitTurn()
	_ = c.link.Send(m) // Receive notices a failure
}
