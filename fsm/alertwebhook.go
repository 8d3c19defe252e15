package fsm

import "slices"

// WebhookOff is the AlertWebhook.URL of a bot that gets no alerts, whatever the nodes' flags say.
const WebhookOff = "off"

// MaxWebhookURL bounds the bytes of AlertWebhook.URL.
const MaxWebhookURL = 2048

// AlertWebhook says where a bot's alerts go. It is no part of Config, which is shown, because the URL is a secret.
type AlertWebhook struct {
	// Rev counts the changes.
	Rev uint64
	// URL is "" if each node's flag decides, and may be WebhookOff.
	URL string
}

// SetAlertWebhook changes where a bot's alerts go.
//
// Guard: Rev is AlertWebhook.Rev. So a late repeat doesn't undo a later change.
type SetAlertWebhook struct {
	Bot string
	Rev uint64
	URL string
}

// Kind implements Command.
func (*SetAlertWebhook) Kind() Kind { return KindSetAlertWebhook }

func (c *SetAlertWebhook) encode(w *writer) {
	w.string(c.Bot)
	w.uint(c.Rev)
	w.string(c.URL)
}

func (c *SetAlertWebhook) decode(r *reader) {
	c.Bot = r.string()
	c.Rev = r.uint()
	c.URL = r.string()
}

func (c *SetAlertWebhook) apply(s *State) Result {
	b := s.bots[c.Bot]
	next := AlertWebhook{Rev: c.Rev + 1, URL: c.URL}
	switch {
	case b == nil:
		return noBot
	case len(c.URL) > MaxWebhookURL:
		return refused("the webhook's URL is over 2,048 bytes long")
	case b.AlertWebhook == next: // a repeat
		return Result{}
	case b.AlertWebhook.Rev != c.Rev:
		return Result{Code: Conflict, Msg: "the webhook was changed at the same time; try again"}
	}
	b.AlertWebhook = next
	return Result{}
}

func (s *State) anyAlertWebhook() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return b.AlertWebhook.Rev > 0 })
}

func (s *State) encodeAlertWebhooks(w *writer) {
	for _, b := range sortedValues(s.bots) {
		w.uint(b.AlertWebhook.Rev)
		w.string(b.AlertWebhook.URL)
	}
}

func (s *State) decodeAlertWebhooks(r *reader) {
	for _, b := range sortedValues(s.bots) {
		b.AlertWebhook = AlertWebhook{Rev: r.uint(), URL: r.string()}
	}
}
