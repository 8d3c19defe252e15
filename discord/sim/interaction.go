package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"
)

// interaction is one use of a command, a component or a modal, and what became of it.
type interaction struct {
	id, channel ID
	guild       ID
	user        ID
	token       string
	at          time.Time
	acked       bool
	kind        int
	name        string       // of a command
	message     ID           // the message whose component was used
	updatable   bool         // it comes from a component, or from a modal that a component opened
	original    ID           // the message that "@original" names
	posted      bool         // the ledger has a message of it
	onlyPrivate bool         // all its messages are ephemeral
	opener      *interaction // what was answered with the modal that this one submits
	followUps   int
	callback    Callback
	update      *Posted // the component's message after a CallbackUpdate
}

// interactions indexes all interactions. A token is never reused.
type interactions struct {
	mu    sync.Mutex // guards the maps and the interactions in them
	byID  map[ID]*interaction
	byTok map[string]*interaction
	// modals has the newest interaction that was answered with each modal, by custom_id.
	modals map[string]*interaction
}

func newInteractions() *interactions {
	return &interactions{
		byID: map[ID]*interaction{}, byTok: map[string]*interaction{}, modals: map[string]*interaction{},
	}
}

// Interact is a slash command that a user runs.
type Interact struct {
	// Guild and Channel are as in Say. ForeignChannel or GroupDM makes it the use of a user install.
	Guild   ID `json:"guild,omitempty"`
	Channel ID `json:"channel,omitempty"`
	// User is the user who runs the command; 0 picks a member.
	User ID `json:"user,omitempty"`
	// Name is the command's name; its id is that of a registered command, if any.
	Name string `json:"name"`
	// Options are the options, as Discord writes them.
	Options []map[string]any `json:"options,omitempty"`
	// Type is the interaction's type; 0 means 2, a command. A component (3) or a modal (5) needs
	// Data in Discord's format, and no Name. An autocompletion (4) has an option with "focused".
	Type int            `json:"type,omitempty"`
	Data map[string]any `json:"data,omitempty"`
	// Message is the message whose component is used.
	Message ID `json:"message,omitempty"`
	// DM has it happen in the user's direct messages with the bot.
	DM bool `json:"dm,omitempty"`
	// Target makes it a command of a context menu. It is a user, or a message in the channel.
	Target ID `json:"target,omitempty"`
	// Locale is the user's language; "" means "en-US". Names may be given in it.
	Locale string `json:"locale,omitempty"`
	// NoExternalApps takes Use External Apps from the user in ForeignChannel, which makes all answers ephemeral.
	NoExternalApps bool `json:"no_external_apps,omitempty"`
}

// Interacted is an interaction that was sent.
type Interacted struct {
	// ID and Token are those of the interaction.
	ID    ID     `json:"id"`
	Token string `json:"token"`
	// Delivered is the number of sessions that took it.
	Delivered int `json:"delivered"`

	ledger *Ledger
	from   int
	acts   *interactions
}

// Callback is the first answer to an interaction.
type Callback struct {
	// Type is one of the Callback constants.
	Type int `json:"type"`
	// Data is the modal, or the choices of an autocomplete, as the bot sent them.
	Data json.RawMessage `json:"data,omitempty"`
}

// Callback waits until Discord has accepted a first answer, and returns it.
func (i *Interacted) Callback(ctx context.Context) (c Callback, err error) {
	err = i.ledger.Wait(ctx, func() bool {
		i.acts.mu.Lock()
		defer i.acts.mu.Unlock()
		c = i.acts.byID[i.ID].callback
		return c.Type != 0
	})
	return c, err
}

// Answer waits for the first message that answers the interaction.
func (i *Interacted) Answer(ctx context.Context) (Posted, error) {
	return i.ledger.WaitPosted(ctx, i.from, func(p Posted) bool { return p.Interaction == i.ID })
}

// Interact lets a user run a slash command. Like Discord's client, it rejects unknown options and
// missing required options of a registered command. It returns ErrRefused if the command isn't offered to that
// user, or not there.
func (s *Server) Interact(in Interact) (*Interacted, error) {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	opener, updatable := s.acts.source(&in)
	a, err := w.actor(in.Guild, in.Channel, in.User, in.DM)
	if err != nil {
		return nil, err
	}
	in.Guild = 0
	if a.guild != nil {
		in.Guild = a.guild.id
	}
	if err := a.needs(ViewChannel, "act"); err != nil {
		return nil, err
	}
	in.Name = s.CommandName(in.Guild, in.Locale, in.Name)
	data, err := s.interactionData(&in, a)
	if err != nil {
		return nil, err
	}
	id := w.ids.next()
	x := &interaction{
		id: id, channel: a.channel, guild: in.Guild, user: a.user, at: time.Now(), message: in.Message, name: in.Name,
		token: fmt.Sprintf("aW50ZXJhY3Rpb246%d", id), kind: cmp.Or(in.Type, interactionCommand), updatable: updatable,
		onlyPrivate: in.NoExternalApps && a.channel == ForeignChannel, opener: opener,
	}
	s.acts.mu.Lock()
	s.acts.byID[id] = x
	s.acts.byTok[x.token] = x
	s.acts.mu.Unlock()
	sent := &Interacted{ID: id, Token: x.token, ledger: s.ledger, acts: s.acts}
	event := s.interactionEvent(x, a, data, cmp.Or(in.Locale, "en-US"))
	sent.from = s.ledger.interact(InteractionRecord{
		ID: id, At: x.at, Guild: x.guild, Channel: x.channel, User: x.user, Name: in.Name,
	})
	sent.Delivered = s.hub.emit(x.guild, "INTERACTION_CREATE", event)
	return sent, nil
}

// source returns the interaction that has opened the modal which in submits, if any, and reports whether the answer to
// in may update a message. If a component has opened the modal, source also sets the channel and the message of in to
// those of that component.
func (a *interactions) source(in *Interact) (opener *interaction, updatable bool) {
	if in.Type != interactionModal {
		return nil, in.Type == interactionComponent
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	customID, _ := in.Data["custom_id"].(string)
	opener = a.modals[customID]
	if opener == nil || in.Message != 0 {
		return opener, true
	}
	sameChannel := cmp.Or(in.Channel, opener.channel) == opener.channel
	movedToDM := in.DM && opener.guild != 0
	if opener.message != 0 && in.Guild == 0 && sameChannel && !movedToDM {
		in.Channel = opener.channel
		in.Message = opener.message
	}
	return opener, opener.updatable
}

// interactionData returns the field "data" of an interaction.
func (s *Server) interactionData(in *Interact, a actor) (obj, error) {
	if in.Target != 0 {
		return s.contextMenu(in, a)
	}
	data := obj(in.Data)
	resolved := obj{}
	if data == nil {
		if err := s.invoked(in, a, resolved); err != nil {
			return nil, err
		}
		data = obj{"id": s.apps.find(in.Name), "name": in.Name, "type": commandSlash}
	}
	if in.Options != nil {
		data["options"] = in.Options
	}
	s.world.resolveOptions(resolved, a, read[[]givenOption](encode(in.Options)))
	if in.Type == interactionComponent {
		s.world.resolveChosen(resolved, a, data)
	}
	if len(resolved) > 0 && data["resolved"] == nil {
		data["resolved"] = resolved
	}
	return data, nil
}

// interactionEvent renders INTERACTION_CREATE. It shows the channel even if the bot can't view it.
func (s *Server) interactionEvent(x *interaction, a actor, data obj, locale string) raw {
	w := s.world
	body := obj{
		"id": x.id, "application_id": BotID, "type": x.kind, "data": data, "channel_id": x.channel, "token": x.token,
		"version": 1, "app_permissions": w.may(BotID, x.channel), "locale": locale, "entitlements": []any{},
		"authorizing_integration_owners": x.owners(), "attachment_size_limit": 26214400, "entitlement_sku_ids": []ID{},
	}
	switch g := a.guild; {
	case IsForeign(x.channel):
		w.describeForeign(body, x)
	case g != nil:
		member, _ := g.members.get(x.user)
		body["member"] = splice(member, "permissions", encode(w.may(x.user, x.channel)))
		body["guild_id"] = g.id
		body["guild_locale"] = "en-US"
		body["context"] = contextGuild
		body["guild"] = obj{"id": g.id, "locale": "en-US", "features": []any{}}
		body["channel"] = splice(g.channelIn(g.row(x.channel)), "permissions", encode(w.may(x.user, x.channel)))
	default:
		body["user"], _ = w.user(x.user)
		body["context"] = contextBotDM
		body["channel"] = s.world.dmObject(x.channel, x.user)
	}
	if m, has := w.history(x.channel).rows[x.message]; has {
		body["message"] = m
	}
	return encode(body)
}

// find is the id of the registered command of a name, or 0.
func (a *apps) find(name string) ID {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.scopes {
		for _, k := range t.keys {
			if decode(t.rows[k])["name"] == name {
				return k
			}
		}
	}
	return 0
}
