package fsm

import "slices"

// WebhookOff is the AlertWebhook.URL of a bot that gets no alerts, whatever the nodes' flags say.
const WebhookOff = "off"

// MaxWebhookURL bounds the bytes of SecretURL.URL.
const MaxWebhookURL = 2048

// SecretURL is a setting of a bot. It is no part of Config, which is shown, because the URL is a secret.
type SecretURL struct {
	// Rev counts the changes.
	Rev uint64
	// URL is "" if the bot lacks the setting.
	URL string
}

// change replaces the URL if the setting is still at the revision rev. name is the setting's, for people.
func (u *SecretURL) change(name string, rev uint64, url string) Result {
	next := SecretURL{Rev: rev + 1, URL: url}
	switch {
	case len(url) > MaxWebhookURL:
		return refused(name + " is over 2,048 bytes long")
	case *u == next: // a repeat
		return Result{}
	case u.Rev != rev:
		return Result{Code: Conflict, Msg: name + " was changed at the same time; try again"}
	}
	*u = next
	return Result{}
}

// SetAlertWebhook changes where a bot's alerts go.
//
// Guard: Rev is AlertWebhook.Rev. So a late repeat doesn't undo a later change.
type SetAlertWebhook struct {
	Bot string
	Rev uint64
	URL string
}

func (c *SetAlertWebhook) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.string(&c.URL)
}

func (c *SetAlertWebhook) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	return b.AlertWebhook.change("the webhook's URL", c.Rev, c.URL)
}

func (s *State) anyAlertWebhook() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return b.AlertWebhook.Rev > 0 })
}

func (u *SecretURL) wire(x codec) {
	x.uint(&u.Rev)
	x.string(&u.URL)
}

func (s *State) wireAlertWebhooks(x codec) {
	for _, b := range sortedValues(s.bots) {
		b.AlertWebhook.wire(x)
	}
}
