package controller

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// The messages between a spread manager and one of its children form one stream of bytes in each direction. The
// sender's node keeps the bytes until the receiver's node has taken them, and tries again for as long as the replicated
// state lists the receiver. Each try says where in the stream it begins, so a repeat adds nothing twice.

const (
	// maxMailbox bounds the bytes that wait for a copy to read them, and those that wait to be sent to one copy.
	maxMailbox = 64 << 20
	// maxDelivery bounds the bytes of one request to another node.
	maxDelivery = 256 << 10
)

var (
	errNoReceiver  = errors.New("this node doesn't run the process that the message is for")
	errMailboxFull = errors.New("the process that the message is for doesn't read its messages")
)

// mailbox has a copy's streams. Its zero value is not usable: see newMailbox.
type mailbox struct {
	hasUnread signal

	mu sync.Mutex // guards what follows
	// unread are the messages for the copy's process, and unreadBytes their size.
	unread      []link.Message
	unreadBytes int
	// received is the length of each sender's stream so far, and outgoing has the stream to each receiver.
	received map[uint64]uint64
	outgoing map[uint64]*outgoing
}

// outgoing is the rest of a stream that the receiver's node has yet to take.
type outgoing struct {
	// offset is the place of rest in the stream. While rest isn't empty, a goroutine is sending it.
	offset uint64
	rest   []byte
}

func newMailbox() *mailbox {
	return &mailbox{hasUnread: newSignal(), received: map[uint64]uint64{}, outgoing: map[uint64]*outgoing{}}
}

// delivery is a piece of the stream from one copy to another.
type delivery struct {
	from, to, offset uint64
	data             []byte
}

const deliveryHeader = 3 * 8

func (d *delivery) encode() []byte {
	out := make([]byte, 0, deliveryHeader+len(d.data))
	for _, n := range []uint64{d.from, d.to, d.offset} {
		out = binary.BigEndian.AppendUint64(out, n)
	}
	return append(out, d.data...)
}

// Deliver takes what the host of another node has sent with Options.CallNode. It keeps request.
func (h *Host) Deliver(request []byte) error {
	if len(request) < deliveryHeader {
		return errors.New("a message for a worker's process is too short")
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(request[8*i:]) }
	d := delivery{from: number(0), to: number(1), offset: number(2), data: request[deliveryHeader:]}
	h.mu.Lock()
	receiver := h.copies[d.to]
	h.mu.Unlock()
	if receiver == nil {
		return errNoReceiver
	}
	return receiver.mailbox.receive(&d)
}

func (m *mailbox) receive(d *delivery) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := m.received[d.from] - min(d.offset, m.received[d.from])
	if known >= uint64(len(d.data)) {
		return nil
	}
	if m.unreadBytes > maxMailbox {
		return errMailboxFull
	}
	news := d.data[known:]
	m.received[d.from] = d.offset + uint64(len(d.data))
	m.unread = append(m.unread, link.Message{Op: link.OpData, Copy: d.from, Data: news})
	m.unreadBytes += len(news)
	m.hasUnread.raise()
	return nil
}

// writeTo passes what has arrived on to the copy's process, until ctx or the link ends.
func (m *mailbox) writeTo(ctx context.Context, conn *link.Conn) {
	for {
		select {
		case <-m.hasUnread:
		case <-ctx.Done():
			return
		}
		m.mu.Lock()
		messages := m.unread
		m.unread = nil
		m.unreadBytes = 0
		m.mu.Unlock()
		for _, message := range messages {
			if conn.SendWithoutTimeout(message) != nil {
				return
			}
		}
	}
}

// sendData adds bytes to the stream from c to another copy. The caller is counted in Host.wg.
func (c *Copy) sendData(to uint64, data []byte) {
	m := c.mailbox
	m.mu.Lock()
	out := m.outgoing[to]
	if out == nil {
		out = &outgoing{}
		m.outgoing[to] = out
	}
	wasIdle := len(out.rest) == 0
	isFull := len(out.rest) > maxMailbox
	if !isFull {
		out.rest = append(out.rest, data...)
	}
	m.mu.Unlock()
	if isFull {
		c.Fail("over 64 MiB of messages wait for another process of the bot, which doesn't read them")
	} else if wasIdle && len(data) > 0 {
		c.host.wg.Go(func() { c.flush(to, out) })
	}
}

// flush sends a stream until nothing of it is left. It goes on after the sender's end, whose last words may be in it.
func (c *Copy) flush(to uint64, out *outgoing) {
	m := c.mailbox
	for isEmpty := false; !isEmpty; {
		m.mu.Lock()
		d := delivery{from: c.id, to: to, offset: out.offset, data: out.rest[:min(len(out.rest), maxDelivery)]}
		m.mu.Unlock()
		receiverIsGone := false
		err := retry(c.host.ctx, func(ctx context.Context) error {
			node, isListed := c.nodeOfPeer(to)
			if receiverIsGone = !isListed; receiverIsGone {
				return nil
			}
			return c.host.deliverAt(ctx, node, &d)
		})
		m.mu.Lock()
		out.offset += uint64(len(d.data))
		out.rest = out.rest[len(d.data):]
		isEmpty = len(out.rest) == 0 || receiverIsGone || err != nil
		if isEmpty {
			out.rest = nil
		}
		m.mu.Unlock()
	}
}

// nodeOfPeer returns the node of another copy of the same worker.
func (c *Copy) nodeOfPeer(id uint64) (node fsm.NodeRef, isListed bool) {
	c.host.o.Backend.View(func(s *fsm.State) {
		b := s.Bot(c.ref.Bot)
		isListed = b != nil && b.AnyWorkerCopy(func(cp *fsm.Copy) bool {
			node = cp.Node
			return cp.ID == id
		})
	})
	return node, isListed
}

func (h *Host) deliverAt(ctx context.Context, node fsm.NodeRef, d *delivery) error {
	if node == h.o.Backend.Self() {
		return h.Deliver(d.encode())
	}
	return h.o.CallNode(ctx, node.ID, d.encode())
}
