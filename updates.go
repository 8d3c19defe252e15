package botnode

import (
	"encoding/json"
	"errors"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/author/updates"
)

// The announced updates of one message are sent side by side, since each answers a click within its three seconds. This
// file makes the message end at the update that has committed last: see package updates.

// recordUpdates adds the updates among a run's announced answers to the record of their message. After a conflict on
// that record, the handler doesn't have to run again.
func (c *Context) recordUpdates() error {
	var edits []updates.Edit
	for i, a := range c.answers {
		if a.Update != nil {
			c.answers[i].Recorded = true
			edits = append(edits, updates.Edit{Fields: a.Update, Files: a.Files})
		}
	}
	if len(edits) == 0 {
		return nil
	}
	return c.kv.txn.UpdateFor(updates.Key(c.source()), updates.Lifetime, func(old []byte) ([]byte, error) {
		record, err := updates.Decode(old)
		if err != nil {
			return nil, err
		}
		record.Add(c.interactionID(), edits)
		return json.Marshal(record)
	})
}

func isRecorded(a announcement) bool { return a.Recorded }

// appliedRecord returns a message's record as this node has applied it. It doesn't use the run's transaction, which
// would show uncommitted updates, and would have later clicks wait for this run's requests.
func (c *Context) appliedRecord(message snowflake.ID) (updates.Record, error) {
	var item fsm.KVItem
	c.rt.readBot(func(b *fsm.Bot) { item, _ = b.KVGet(updates.Key(message)) })
	return updates.Decode(item.Value)
}

// sendRecorded sends an update that its message's record has.
func (c *Context) sendRecorded(a *announcement) error {
	record, err := c.appliedRecord(a.Source)
	if err != nil {
		return err
	}
	mayUndoLaterUpdate := c.repeat && record.Last != a.Interaction
	wasDropped := len(record.Open) > 0 && !record.IsOpen(a.Interaction) // no combined update would wait for it
	switch {
	case a.Combined:
		err = c.sendCombined(*a, &record)
	case mayUndoLaterUpdate, wasDropped:
		err = c.acknowledge(a)
	default:
		_, err = c.deliver(a)
	}
	if err != nil || slices.ContainsFunc(a.Next, isRecorded) {
		return err
	}
	return c.finishUpdate(a)
}

// acknowledge answers the click of an update, and leaves the message as it is.
func (c *Context) acknowledge(a *announcement) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	if !a.Edit {
		response := dgo.InteractionResponse{Type: dgo.InteractionResponseTypeDeferredUpdateMessage}
		err := client.CreateInteractionResponse(a.Interaction, a.Token, response)
		if err != nil || !c.answeredBefore() {
			return err
		}
	}
	_, err = a.dropDeferral(client)
	return err
}

// finishUpdate takes an update out of its message's record, or else makes the combined update its next announcement.
func (c *Context) finishUpdate(a *announcement) error {
	key := updates.Key(a.Source)
	value, err := c.kv.txn.Get(key)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	record, err := updates.Decode(value)
	if err != nil || !record.IsOpen(a.Interaction) {
		return err
	}
	if record.Finish(a.Interaction) {
		a.Next = slices.Insert(a.Next, 0, a.combined())
	}
	if len(record.Open) == 0 {
		c.kv.txn.Delete(key)
		return nil
	}
	if value, err = json.Marshal(record); err != nil {
		return err
	}
	return c.kv.txn.PutFor(key, value, updates.Lifetime)
}

// combined returns the announcement that sends the combined update of a's message, in the name of a's interaction.
func (a *announcement) combined() announcement {
	return announcement{
		Interaction: a.Interaction, Application: a.Application, Token: a.Token, Source: a.Source, Channel: a.Channel,
		Recorded: true, Combined: true,
	}
}

// sendCombined makes a message show all of its committed updates. It returns only an error that is retried, since the
// record must not wait for a dead letter.
func (c *Context) sendCombined(a announcement, record *updates.Record) error {
	if !record.IsOnlyOpen(a.Interaction) {
		return nil // the last update to finish will send it
	}
	client, err := c.REST()
	if err != nil {
		return err
	}
	a.Update = record.Combined.Fields
	a.Files = record.Combined.Files
	a.mayBeShown = true
	_, err = a.update(client)
	tokenHasExpired := disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeInvalidWebhookToken)
	if tokenHasExpired || isUnanswered(err) {
		if a.Channel == 0 {
			return nil // only a token can change an ephemeral message
		}
		_, err = a.updateInChannel(client)
	}
	if err == nil || refusal.Of(err) != refusal.Temporary {
		return nil // the update that is to blame for a refusal has reported it
	}
	if !c.IsFinal(err) {
		return err
	}
	c.Logger().Warn("can't edit a message to its last committed update", "error", rest.Redact(err))
	return nil
}

// handOverUpdate is for an announcement that is given up, as when its click has expired. If that leaves an update open,
// a new timer sends the combined update in its place.
func (c *Context) handOverUpdate(store *Store, a *announcement) error {
	unsent := append([]announcement{*a}, a.Next...)
	i := slices.IndexFunc(unsent, isRecorded)
	if i < 0 || a.Combined {
		return nil
	}
	setting := timerSetting{key: c.timerKey() + ".combined", origin: c.Origin()}
	ch, err := c.rt.bot.timer(answerer, c.Now(), unsent[i].combined(), setting, nil)
	if err != nil {
		return err
	}
	return store.write(ch, nil)
}
