package shard

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// messageTimeout bounds a message between nodes. Safety never depends on a message arriving.
const messageTimeout = time.Second

// The kinds of message between the shard packages of two nodes.
const (
	msgFresh       = "fresh"    // node to leader: do you lead?
	msgAsk         = "ask"      // owner to leader: a permit, please
	msgPrepared    = "prepared" // target to leader: my connection has its HELLO
	msgAnnounce    = "announce" // leader to target: connect up to HELLO
	msgInfo        = "info"     // leader to any node: read the bot's gateway information
	msgStranded    = "stranded" // owner to leader: I don't reach Discord
	msgRefused     = "refused"  // new owner to leader: Discord refuses my RESUMEs
	msgTry         = "try"      // leader to a stranded owner: dial now, another node reaches Discord
	msgReleased    = "released" // old owner to new owner: my connection is gone
	msgSilent      = "silent"   // target to owner: since when has the shard been silent?
	msgFlush       = "flush"    // any node to owner: commit the events that you have read
	msgSendGateway = "speak"    // any node to owner: send a payload on the gateway connection
	msgCrashed     = "crashed"  // starting node to all: this run has crashed my last process
)

// message is sent from node to node. It is only advice: state changes only by commands.
type message struct {
	Kind    string       `json:"kind"`
	Bot     string       `json:"bot,omitempty"`
	Shard   fsm.ShardKey `json:"shard,omitzero"`
	Epoch   uint64       `json:"epoch,omitempty"`
	Key     uint32       `json:"key,omitempty"`
	Ask     uint64       `json:"ask,omitempty"`
	Node    fsm.NodeRef  `json:"node,omitzero"`
	Leaving bool         `json:"leaving,omitempty"`
	Quiet   bool         `json:"quiet,omitempty"` // the sender isn't fresh
	Term    uint64       `json:"term,omitempty"`  // the sender's Raft term: see Cluster.Term
	Run     string       `json:"run,omitempty"`   // a value of RunLabel

	Op   discord.Opcode  `json:"op,omitempty"`
	Data json.RawMessage `json:"data,omitempty"`
}

// ErrNotLeading is returned by a node that is asked as the leader but isn't, or whose term is not established yet.
var ErrNotLeading = errors.New("this node is not the leader")

// send delivers a message to the node with the id to, or to the leader if to is "", and returns the answer.
func (m *Manager) send(ctx context.Context, to string, msg message) ([]byte, error) {
	if to == "" {
		id, ok := m.o.Cluster.Leader()
		if !ok {
			return nil, errors.New("no leader is known")
		}
		to = id
	}
	if msg.Node.None() {
		msg.Node = m.o.Self
	}
	if to == m.o.Self.ID {
		return m.receive(ctx, msg)
	}
	b, err := json.Marshal(msg)
	if err != nil {
		return nil, err
	}
	return m.o.Cluster.Call(ctx, to, b)
}

// sendAbout is send for a message about a shard, with a timeout. A failure is only logged.
func (m *Manager) sendAbout(ref fsm.ShardRef, to string, msg message, log *zap.Logger) (answer []byte, ok bool) {
	ctx, cancel := context.WithTimeout(m.ctx, messageTimeout)
	defer cancel()
	msg.Bot = ref.Bot
	msg.Shard = ref.Shard
	answer, err := m.send(ctx, to, msg)
	if err != nil && m.ctx.Err() == nil {
		log.Debug("failed to send a message to a peer", zap.String("kind", msg.Kind), zap.Error(err))
	}
	return answer, err == nil
}

// HandleMessage handles a message from another node.
func (m *Manager) HandleMessage(ctx context.Context, from string, b []byte) ([]byte, error) {
	var msg message
	if err := json.Unmarshal(b, &msg); err != nil {
		return nil, fmt.Errorf("malformed peer message: %w", err)
	}
	// The leader passes on the messages of nodes that can't reach this one.
	if leader, _ := m.o.Cluster.Leader(); msg.Node.ID != from && from != leader {
		return nil, fmt.Errorf("message from node %s claims to be from node %s", from, msg.Node.ID)
	}
	return m.receive(ctx, msg)
}

// receive handles a message. Only msgFresh, msgAsk, msgInfo and msgSilent have answers.
func (m *Manager) receive(ctx context.Context, msg message) ([]byte, error) {
	switch msg.Kind {
	case msgFresh:
		if err := m.lead.handleFresh(ctx, msg); err != nil {
			return nil, err
		}
		answer := binary.AppendUvarint(nil, m.o.Machine.Index())
		return append(answer, strings.Join(m.Waiting(), ",")...), nil
	case msgAsk:
		return m.handlePermitRequest(msg)
	case msgInfo:
		return m.handleInfo(ctx, msg.Bot)
	case msgSilent:
		return m.handleSilent(fsm.ShardRef{Bot: msg.Bot, Shard: msg.Shard})
	case msgFlush:
		m.flushOwn(ctx, msg)
		return nil, nil
	case msgSendGateway:
		return nil, m.handleSendGateway(ctx, msg)
	}
	return nil, m.handleNotice(msg)
}

// handlePermitRequest handles an owner's request for a permit, and answers how long the owner has to wait.
func (m *Manager) handlePermitRequest(msg message) ([]byte, error) {
	var wait permitWait
	err := m.lead.updateAndPlan(func(l *protocol.Leader) error {
		l.AskedPermit(m.now(), msg.Bot, msg.Key, msg.Shard, msg.Epoch, msg.Ask)
		wait.MS = l.NextStart(m.now(), msg.Bot, msg.Shard, msg.Epoch).Milliseconds()
		return nil
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(wait)
}

// handleNotice handles the kinds of message that have no answer, and only inform a loop.
func (m *Manager) handleNotice(msg message) error {
	ref := fsm.ShardRef{Bot: msg.Bot, Shard: msg.Shard}
	switch msg.Kind {
	case msgCrashed:
		m.crashes.addRun(crashedRun{label: msg.Run, node: msg.Node.ID, announced: m.o.Wall()})
		return nil
	case msgPrepared:
		return m.lead.updateAndPlan(func(l *protocol.Leader) error {
			l.Prepared(msg.Bot, msg.Shard, msg.Epoch)
			return nil
		})
	case msgRefused:
		return m.lead.updateAndPlan(func(l *protocol.Leader) error {
			l.ResumeRefused(msg.Bot, msg.Shard, msg.Epoch)
			return nil
		})
	case msgStranded:
		// Each stranded shard reports twice a second, which is too often to plan each time.
		return m.lead.update(func(l *protocol.Leader) { l.Stranded(m.now(), msg.Node, msg.Bot, msg.Shard, msg.Epoch) })
	case msgAnnounce, msgTry, msgReleased:
		ol := m.ensureOwnerLoop(ref)
		if ol == nil {
			return protocol.ErrUnknownShard
		}
		switch msg.Kind {
		case msgAnnounce:
			ol.mail.push(protocol.Announced{Epoch: msg.Epoch})
		case msgTry:
			ol.mail.push(protocol.TriedAgain{Epoch: msg.Epoch})
		default:
			ol.mail.push(protocol.HandedOver{Epoch: msg.Epoch})
		}
		return nil
	}
	return fmt.Errorf("unknown peer message kind %q", msg.Kind)
}
