package protocol

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

// Each host keeps a list of the recent interactions of its bots, read from the journal. It needs that list to defer an
// interaction that the program doesn't answer in time (deferrals.go), and to follow the program's answers (answers.go).

// Interaction is what a node knows of an interaction whose token is still valid. Its exported fields never change.
type Interaction struct {
	deferral.Interaction
	Bot string
	Pos uint64

	shard fsm.ShardKey
	guild discord.Snowflake
	// readAt is when the cluster read the interaction from Discord, in Unix milliseconds.
	readAt int64
	// recordName is the name of the interaction's deferral record in the replicated state.
	recordName string

	run    interactionRun
	answer firstAnswer
	// hasWebhookWrite is explained at NoteWebhookWrite.
	hasWebhookWrite bool
	// hasRefusedAnswer is explained at NoteRefusedAnswer.
	hasRefusedAnswer bool
	// deferred means that this node has seen a deferral in the interaction's record.
	deferred bool
	// firstEarlyClickAt is when the first click came that had to wait for this interaction's listener; 0 if none has.
	firstEarlyClickAt int64

	watch watch
}

// WasDeferred reports whether this node has seen a deferral in the interaction's record.
func (in *Interaction) WasDeferred() bool { return in.deferred }

// Answered reports whether a first answer has succeeded at this node.
func (in *Interaction) Answered() bool { return in.answer.stage == answerAccepted }

// hasRunHere reports whether the interaction's listeners have ended at this node, or still run. A copy that has
// stopped before their end may have left the event to the next copy.
func (in *Interaction) hasRunHere() bool {
	return in.run.hasEnded() || (in.run.copy != nil && in.run.copy.isServing())
}

// RunnerID returns the id of the copy that has last begun the interaction at this node, or 0. It may have ended.
func (in *Interaction) RunnerID() uint64 {
	if in.run.copy == nil {
		return 0
	}
	return in.run.copy.ID
}

// botInteractions are the recent interactions of a bot that has a worker, or a client key with fsm.RightDefer.
type botInteractions struct {
	bot string
	// generation is that of the replicated state. After a restore the list is begun anew.
	generation uint64
	// read is the position up to which the journal has been read.
	read uint64
	// noticesDue is the bot's NoticesDue when the list was last searched for notices.
	noticesDue uint64

	all     []*Interaction // ordered by position
	byToken map[string]*Interaction
	// watched are those that may yet need a deferral, or its withdrawal.
	watched []*Interaction
	// awaitingContact are those that are watched again when the node is in contact with its cluster.
	awaitingContact []*Interaction

	// defersForClients means that one of the bot's client keys has fsm.RightDefer.
	defersForClients bool
	// distance is how far this node is from Discord. It isn't asked for again before measureAt.
	distance  deferral.Distance
	measureAt Time
}

// readInteractions reads the new interactions from the journals. Every node does so, because the node that runs the
// worker may be dead just when an interaction has to be deferred.
func (h *Host) readInteractions(state *fsm.State) {
	var followed []*botInteractions
	for _, name := range state.BotNames() {
		b := state.Bot(name)
		hasWorker := b.PeekConsumer(fsm.WorkerConsumer) != nil
		defersForClients := b.AnyClientKey(fsm.RightDefer)
		if !hasWorker && !defersForClients {
			continue
		}
		list := h.interactionsOf(name)
		if list == nil || list.generation != state.Generation {
			list = &botInteractions{bot: name, generation: state.Generation, byToken: map[string]*Interaction{}}
		}
		list.defersForClients = defersForClients
		oldestValid := h.at.Wall - fsm.InteractionLife
		list.addNew(b, oldestValid)
		list.dropOld(oldestValid)
		followed = append(followed, list)
	}
	h.interactions = followed
}

// addNew adds the journal's new interactions, except those that were read before the time oldestValid.
func (list *botInteractions) addNew(b *fsm.Bot, oldestValid int64) {
	for e := range b.RetainedFrom(list.read + 1) {
		if e.Type != discord.EventInteractionCreate || e.At < oldestValid || e.Blanked() {
			continue
		}
		in := &Interaction{Interaction: deferral.Parse(e.Raw), Bot: list.bot, Pos: e.Pos, shard: e.Shard, readAt: e.At}
		in.guild = e.Guild
		in.run.stage = notBegun
		in.recordName = fsm.DeferralName(in.Token)
		list.all = append(list.all, in)
		list.byToken[in.Token] = in
		list.startWatching(in)
	}
	list.read = b.LastPos
}

// dropOld drops the interactions whose token has expired, and the oldest ones if there are too many.
func (list *botInteractions) dropOld(oldestValid int64) {
	for len(list.awaitingContact) > 0 && list.awaitingContact[0].readAt < oldestValid {
		list.awaitingContact = list.awaitingContact[1:]
	}
	for len(list.all) > 0 {
		oldest := list.all[0]
		if oldest.readAt >= oldestValid && len(list.all) <= fsm.MaxInteractions {
			return
		}
		delete(list.byToken, oldest.Token)
		list.all[0] = nil // or the slice's array would keep it in memory
		list.all = list.all[1:]
	}
}

// interactionsOf returns a bot's list, or nil if the host keeps none for that bot.
func (h *Host) interactionsOf(bot string) *botInteractions {
	if i := slices.IndexFunc(h.interactions, func(list *botInteractions) bool { return list.bot == bot }); i >= 0 {
		return h.interactions[i]
	}
	return nil
}

// Interaction returns the interaction that has a token, or nil.
func (h *Host) Interaction(state *fsm.State, bot, token string) *Interaction {
	h.readInteractions(state) // a client may answer before the next step has read its interaction
	if list := h.interactionsOf(bot); list != nil {
		return list.byToken[token]
	}
	return nil
}

// interaction returns the Interaction of an event. It returns nil if the event is no interaction, or the host doesn't
// list it.
func (c *copyBase) interaction(e *fsm.Entry) *Interaction {
	if e.Type != discord.EventInteractionCreate {
		return nil
	}
	list := c.host.interactionsOf(c.Ref.Bot)
	if list == nil {
		return nil
	}
	byPosition := func(in *Interaction, pos uint64) int { return cmp.Compare(in.Pos, pos) }
	i, found := slices.BinarySearchFunc(list.all, e.Pos, byPosition)
	if !found || e.Blanked() {
		return nil
	}
	return list.byToken[list.all[i].Token]
}
