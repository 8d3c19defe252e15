package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// BotHandlers is what a node's program does for a bot.
type BotHandlers struct {
	Bot string
	// Handlers lists the event types that have handlers, and their names.
	Handlers []Interest
}

// RegisterHandlers registers what a process runs. It is proposed before the process's Up, so that the
// process never owns a shard without its handlers.
//
// An event gets the handlers of its shard's owner. So during a rolling upgrade it has the handlers
// of exactly one version of the program.
//
// Guard: no newer process of the node has registered.
type RegisterHandlers struct {
	Node NodeRef
	Bots []BotHandlers
}

func (c *RegisterHandlers) wire(x codec) {
	x.ref(&c.Node)
	wireBotHandlers(x, &c.Bots)
}

func wireBotHandlers(x codec, bots *[]BotHandlers) {
	for b := range x.list(bots, 2) {
		x.string(&b.Bot)
		wireInterests(x, &b.Handlers)
	}
}

func wireInterests(x codec, list *[]Interest) {
	for in := range x.list(list, 2) {
		x.string(&in.Type)
		x.strings(&in.Handlers)
	}
}

func (c *RegisterHandlers) apply(s *State) Result {
	if c.Node.None() {
		return refused("node id is required")
	}
	if n := s.nodes[c.Node.ID]; n != nil && n.Inc > c.Node.Inc {
		return Result{Code: Refused, Version: n.Inc, Msg: "a newer process with this node id has started"}
	}
	for ref := range s.handlers {
		if ref.ID == c.Node.ID && ref.Inc > c.Node.Inc {
			return Result{Code: Refused, Version: ref.Inc, Msg: "a newer process with this node id has started"}
		}
	}
	s.dropOldHandlers(c.Node)
	s.handlers[c.Node] = newHandlersByBot(c.Bots)
	return Result{}
}

// HasHandlers reports whether the program of a node that is up has handlers for a bot.
func (s *State) HasHandlers(bot string) bool {
	for ref, byBot := range s.handlers {
		if s.IsUp(ref) && len(byBot[bot]) > 0 {
			return true
		}
	}
	return false
}

// dropOldHandlers drops the handlers of the node's processes that are older than the process before. It keeps the
// handlers of the node's current process, whose events may still be in flight.
func (s *State) dropOldHandlers(before NodeRef) {
	var inForce uint64
	if n := s.nodes[before.ID]; n != nil {
		inForce = n.Inc
	}
	for ref := range s.handlers {
		if ref.ID == before.ID && ref.Inc < before.Inc && ref.Inc != inForce {
			delete(s.handlers, ref)
		}
	}
}

// registeredProcesses returns the processes whose handlers are known, in order.
func (s *State) registeredProcesses() []NodeRef { return sortedKeys(s.handlers, compareRefs) }

func compareRefs(x, y NodeRef) int {
	return cmp.Or(strings.Compare(x.ID, y.ID), cmp.Compare(x.Inc, y.Inc))
}

// handlersByBot holds a process's handlers.
type handlersByBot map[string]handlerTable

// handlerTable maps an event type to the names of its handlers, sorted.
type handlerTable map[string][]string

func newHandlerTable(list []Interest) handlerTable {
	t := make(handlerTable, len(list))
	for _, in := range list {
		t[in.Type] = union(t[in.Type], in.Handlers)
	}
	return t
}

func (t handlerTable) list() []Interest {
	out := make([]Interest, 0, len(t))
	for _, name := range sortedNames(t) {
		out = append(out, Interest{Type: name, Handlers: t[name]})
	}
	return out
}

func newHandlersByBot(bots []BotHandlers) handlersByBot {
	p := make(handlersByBot, len(bots))
	for _, b := range bots {
		p[b.Bot] = newHandlerTable(b.Handlers)
	}
	return p
}

func (p handlersByBot) list() []BotHandlers {
	out := make([]BotHandlers, 0, len(p))
	for _, name := range sortedNames(p) {
		out = append(out, BotHandlers{Bot: name, Handlers: p[name].list()})
	}
	return out
}

// handlersOf returns the handlers of the program that a process runs. A process
// that registered none has those that the bot's interests name.
func (s *State) handlersOf(owner NodeRef, b *Bot) handlerTable {
	if p, ok := s.handlers[owner]; ok {
		return p[b.Name]
	}
	return b.interests
}

// HandlersOf returns the names of the handlers that events of a type get on a
// node's process.
func (s *State) HandlersOf(owner NodeRef, bot, event string) []string {
	b := s.bots[bot]
	if b == nil {
		return nil
	}
	return slices.Clone(s.handlersOf(owner, b)[event])
}

// sortedNames returns a map's keys in order.
func sortedNames[V any](m map[string]V) []string { return sortedKeys(m, strings.Compare) }

// sortedValues returns a map's values in the order of their keys.
func sortedValues[V any](m map[string]V) []V {
	out := make([]V, 0, len(m))
	for _, name := range sortedNames(m) {
		out = append(out, m[name])
	}
	return out
}
