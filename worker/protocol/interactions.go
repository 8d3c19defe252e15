package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/origin"
)

// Interaction is one whose token is valid. Its exported fields never change.
type Interaction struct {
	deferral.Interaction
	Bot string
	Pos uint64

	shard fsm.ShardKey
	at    int64  // its entry's
	name  string // of its record

	runner   *Copy // the last copy at this node that has begun it
	running  bool
	again    bool // another copy may have run it before
	mayLag   bool // its run has ended, and the program may still answer
	reached  bool // a first answer may have reached Discord, from any copy
	answers  int  // the runner's first answers that are on their way or have succeeded
	answered bool // one has succeeded at this node
	deferred bool // it has had a record with a deferral
	updates  bool // its last first answer edits the clicked message

	clickedAt int64 // when the first click came that had to wait for its listener
	watch
}

// WasDeferred reports whether this node has seen a deferral in the interaction's record.
func (in *Interaction) WasDeferred() bool { return in.deferred }

// Answered reports whether a first answer has succeeded at this node.
func (in *Interaction) Answered() bool { return in.answered }

// interactions are those of a bot that has a worker, or a key with fsm.RightDefer.
type interactions struct {
	bot        string
	generation uint64
	read       uint64
	all        []*Interaction // by position
	byToken    map[string]*Interaction
	watched    []*Interaction // those that may need a deferral, or its withdrawal
	forKeys    bool           // a key has fsm.RightDefer
	distance   deferral.Distance
	measureAt  Time // the distance isn't asked for again before
}

// readInteractions follows the journals. Every host does, since the worker's node may be the one that has died.
func (h *Host) readInteractions(state *fsm.State) {
	var bots []*interactions
	for _, name := range state.BotNames() {
		b := state.Bot(name)
		_, hasWorker := b.Consumer(fsm.WorkerConsumer)
		forKeys := b.AnyClientKey(fsm.RightDefer)
		if !hasWorker && !forKeys {
			continue
		}
		x := h.interactionsOf(name)
		if x == nil || x.generation != state.Generation {
			x = &interactions{bot: name, generation: state.Generation, byToken: map[string]*Interaction{}}
		}
		x.forKeys = forKeys
		x.follow(b, h.at.Wall-fsm.InteractionLife)
		bots = append(bots, x)
	}
	h.bots = bots
}

func (x *interactions) follow(b *fsm.Bot, oldest int64) {
	for e := range b.RetainedFrom(x.read + 1) {
		if e.Type == discord.EventInteractionCreate && e.At >= oldest && !e.Blanked() {
			in := &Interaction{Interaction: deferral.Parse(e.Raw), Bot: x.bot, Pos: e.Pos, shard: e.Shard, at: e.At}
			in.name = fsm.DeferralName(in.Token)
			x.all = append(x.all, in)
			x.byToken[in.Token] = in
			x.startWatching(in)
		}
	}
	x.read = b.LastPos
	for len(x.all) > 0 && (x.all[0].at < oldest || len(x.all) > fsm.MaxInteractions) {
		delete(x.byToken, x.all[0].Token)
		x.all[0], x.all = nil, x.all[1:]
	}
}

// interactionsOf returns nil if the host doesn't follow the bot.
func (h *Host) interactionsOf(bot string) *interactions {
	if i := slices.IndexFunc(h.bots, func(x *interactions) bool { return x.bot == bot }); i >= 0 {
		return h.bots[i]
	}
	return nil
}

// Interaction returns the one that has a token, or nil.
func (h *Host) Interaction(state *fsm.State, bot, token string) *Interaction {
	h.readInteractions(state) // a client may be quicker than the next step
	if x := h.interactionsOf(bot); x != nil {
		return x.byToken[token]
	}
	return nil
}

// interaction returns the interaction of an event, or nil.
func (c *Copy) interaction(e *fsm.Entry) *Interaction {
	if e.Type != discord.EventInteractionCreate {
		return nil
	}
	if x := c.host.interactionsOf(c.Ref.Bot); x != nil {
		return x.byToken[jsonscan.String(jsonscan.Get(e.Raw, "token"))]
	}
	return nil
}

// isEarlyClick reports whether an event is a click that might miss its collector. Users see a late answer before the
// program gets its response, which waits for commits. Later events wait too, so a listener gets that time only once.
func (c *Copy) isEarlyClick(e *Event) bool {
	click := c.interaction(e.Entry)
	return click != nil && !c.plain && c.anyRunning(func(o *Event) bool {
		return !o.final && o.interaction != nil && c.holdsClick(o.interaction, click)
	})
}

func (c *Copy) holdsClick(parent, click *Interaction) bool {
	// A message that was updated still names the interaction that has made it.
	updated := click.Source != 0 && click.Source == parent.Source && parent.updates
	if !parent.deferred || click.Parent != parent.ID && !updated {
		return false
	}
	at := c.host.at
	if parent.clickedAt == 0 {
		parent.clickedAt = min(click.at, at.Wall) // another node's clock may be ahead
	}
	waited := millis(at.Wall - parent.clickedAt)
	return waited >= 0 && !c.host.due(at.Now+youngFor-waited)
}

// beginInteraction notes that the copy runs an event, if that is an interaction.
func (c *Copy) beginInteraction(e *Event) {
	if in := c.interaction(e.Entry); in != nil && c.supervisor != nil {
		e.interaction = in
		in.runner = c
		in.running = true
		in.again = e.Again
		in.answers = 0
		in.reached = in.reached || e.answered
		if in.Source != 0 || in.Kind == origin.Modal {
			c.NoteUse()
		}
		if c.lastWrite(in) > 0 {
			c.menusUntil = c.host.at.Now + menusLive
		}
	}
}

// endInteraction notes the end of such a run. A listener may have left the work to a promise that it doesn't await.
// But a click or a form that nothing waits for is dead, and its user should see that it has failed. A listener
// is taken to wait only for the menus of its own copy.
func (c *Copy) endInteraction(e *Event) {
	if in := e.interaction; in != nil && in.runner == c {
		awaited := in.Kind == origin.Command ||
			c.lastWrite(in) > 0 && c.anyRunning(func(e *Event) bool { return e.final })
		in.running = false
		in.mayLag = awaited && (!e.final || e.early)
	}
}

// Answer is what is known of a first answer before it is sent.
type Answer struct {
	// Only means that its run has given no other.
	Only bool
	// Repeated means that an earlier run may have answered, and Reached that one has tried to.
	Repeated, Reached bool

	runner *Copy
}

// BeginAnswer records that a first answer of a type is on its way. EndAnswer follows.
func (h *Host) BeginAnswer(state *fsm.State, in *Interaction, kind int, private bool) Answer {
	a := Answer{Only: in.answers == 0, Repeated: in.again || in.reached, Reached: in.reached, runner: in.runner}
	in.answers++
	in.reached = true
	in.updates = kind == deferral.Update
	for _, c := range h.copies {
		if e := c.opened(in.Pos); e != nil && c.Ref.Bot == in.Bot && c.supervisor != nil {
			e.answered = true
			c.dirty = true
		}
	}
	b := state.Bot(in.Bot)
	learned := in.Learn(kind, private)
	if b != nil && state.Allows(fsm.KindAddHistory) && learned&^b.History(in.Command) != 0 {
		h.propose(&fsm.AddHistory{Bot: in.Bot, Command: in.Command, History: learned}) // the next use tries again
	}
	return a
}

// EndAnswer records whether the program is told that Discord has taken the answer.
func (h *Host) EndAnswer(in *Interaction, a Answer, taken bool) {
	in.answered = in.answered || taken
	if !taken && in.runner == a.runner {
		in.answers--
	}
	if x := h.interactionsOf(in.Bot); x != nil {
		x.startWatching(in) // it may have left a stub
	}
}
