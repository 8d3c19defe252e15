package botnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/messages"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/base/pause"
)

// streamPace is the pause between two updates. Discord allows about five edits in five seconds.
const streamPace = 1200 * time.Millisecond

// StreamIn has [Stream] write into a channel or thread of the caller's choice. [Step] refuses it.
func StreamIn(channel snowflake.ID) StepOption { return func(o *stepOptions) { o.channel = channel } }

// Stream is a [Step] whose result is a text, which the user sees while f writes it to w. If c is an [*Interaction],
// Stream defers the interaction, and the text is its answer. Otherwise the text goes to the event's channel. The
// message is edited about once a second, and the text continues in a new message past 2,000 characters. It pings
// nobody. A blank text is shown as "…".
//
// If f has to be called again, the messages of the earlier call stay as they are until the new text is complete, or
// needs more messages than the old one. Then the new text replaces them.
//
// A write to w never waits for Discord, and fails only past 256 KiB. If the text can't be shown, Stream returns both
// the text and the error.
func Stream(
	c HandlerContext, name string, f func(ctx context.Context, key string, w io.Writer) error, opts ...StepOption,
) (string, error) {
	o := collectStepOptions(opts)
	s, err := c.base().beginStep(name)
	if err != nil {
		return "", err
	}
	defer s.end()
	defer s.repeatReplies()()
	view, err := newStreamView(c, name, o.channel)
	if err != nil {
		return "", err
	}
	// Showing the text answers the interaction. repeatReplies must know that, but the step's stored result must not,
	// because a run that skips the step shows the text again. So this is set only on the way out.
	defer func() { s.replied.CompareAndSwap(false, view.i != nil) }()
	defer view.showing.Wait() // in case f panics
	raw, err := s.run(o, func() ([]byte, error) {
		view.restart()
		w := &streamBuffer{grown: make(chan struct{}, 1)}
		// The text is shown from outside of s.call, because a run that skips the call has to make the same requests.
		defer w.showIn(c, view)()
		err := s.call(func(ctx context.Context) error { return f(ctx, s.key, w) })
		text, full := w.read()
		if full {
			err = rest.ErrLargeResult
		}
		return []byte(text), err
	})
	view.showing.Wait() // only now, so that a slow Discord doesn't keep the result from being stored
	if err != nil {
		return "", err
	}
	// Finish the text even if the handler's reads are stale. The next run may take another branch, and would then leave
	// half a text.
	defer c.base().kv.txn.AllowRequests()()
	return string(raw), view.finish(string(raw))
}

// streamBuffer collects what the function of a Stream writes.
type streamBuffer struct {
	grown chan struct{} // gets a signal when the text has grown

	mu   sync.Mutex // guards what follows
	text strings.Builder
	full bool
}

// Write implements io.Writer.
func (w *streamBuffer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.full = w.full || w.text.Len()+len(p) > rest.MaxStepResult
	if w.full {
		return 0, rest.ErrLargeResult
	}
	if len(p) > 0 { // services begin with an empty chunk, which would delay the first word by streamPace
		select {
		case w.grown <- struct{}{}:
		default:
		}
	}
	return w.text.Write(p)
}

func (w *streamBuffer) read() (text string, full bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.String(), w.full
}

// showIn keeps a view up to date until stop is called. An error from Discord isn't reported here, so that it doesn't
// end a call that costs money. view.finish runs into the same error later, and returns it.
func (w *streamBuffer) showIn(ctx context.Context, view *streamView) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	view.showing.Go(func() {
		for {
			select {
			case <-w.grown:
			case <-ctx.Done():
				return
			}
			text, _ := w.read()
			err := view.update(text)
			refusedForGood := err != nil && refusal.Of(err) != refusal.Temporary
			if refusedForGood || pause.For(ctx, streamPace) != nil {
				return
			}
		}
	})
	return stop
}

// streamView shows the text of a Stream in messages. Each message's first content is stored before the message is sent.
// So a later run knows how many messages there may be, and gets their ids by repeating the very same requests.
type streamView struct {
	c       *Context
	i       *Interaction // nil for messages in a channel
	channel snowflake.ID
	name    string
	client  disgorest.Rest
	steps   *rest.RoundTripper
	showing sync.WaitGroup // see showIn

	earlier int // how many messages earlier runs may have sent
	sent    []streamMessage
	private bool
}

type streamMessage struct {
	id      snowflake.ID
	content string // "" if it isn't known
}

func newStreamView(h HandlerContext, name string, channel snowflake.ID) (v *streamView, err error) {
	c := h.base()
	v = &streamView{c: c, name: name, channel: cmp.Or(channel, c.Origin().Channel)}
	if v.client, err = c.REST(); err != nil {
		return nil, err
	}
	if v.steps, err = c.rt.node.Load().Steps(c.rt.name); err != nil {
		return nil, stepError(name, err)
	}
	for v.steps.HasStep(v.key("message", v.earlier)) {
		v.earlier++
	}
	if channel == 0 && c.entry.Type == discord.EventInteractionCreate {
		v.i = h.interaction()
		if v.i == nil { // the channel would see what may be a private answer
			return nil, stepError(name, errors.New("pass the *Interaction itself, or name a channel with StreamIn"))
		}
		return v, v.i.Defer(false)
	}
	if v.channel == 0 {
		return nil, Final(fmt.Errorf("%w: name one with botnode.StreamIn", ErrNoChannel))
	}
	return v, nil
}

func (v *streamView) key(kind string, n int) string { return v.c.stepKey(v.name, fmt.Sprint(kind, n)) }

// once calls call as a step of botnode's own. A later run gets the stored result instead.
func (v *streamView) once(key string, call func() ([]byte, error)) ([]byte, error) {
	return v.steps.Step(v.c, rest.Step{Event: v.c.entry.Pos, Name: key, Title: v.name, Call: call})
}

// restart prepares for a call of the Stream's function. Messages that an earlier call in this run has sent are from now
// on treated like those of an earlier run.
func (v *streamView) restart() {
	v.showing.Wait()
	v.earlier = max(v.earlier, len(v.sent))
}

// update shows a text that is still growing. It does nothing while the text fits into the messages of an earlier run,
// which may show more.
func (v *streamView) update(text string) error {
	parts := messages.Split(text, maxContent)
	if len(parts) <= v.earlier {
		return nil
	}
	// Mark the text as unfinished: if the call fails, half a text must not look like the whole.
	if unfinished := parts[len(parts)-1] + " …"; utf8.RuneCountInString(unfinished) <= maxContent {
		parts[len(parts)-1] = unfinished
	}
	return v.show(parts)
}

// finish shows the whole text. If an earlier run's text was longer, it deletes the messages that are left over.
func (v *streamView) finish(text string) error {
	parts := messages.Split(text, maxContent)
	if len(parts) == 0 {
		parts = []string{"…"}
	}
	err := v.show(parts)
	for n := len(parts); err == nil && v.steps.HasStep(v.key("message", n)); n++ {
		_, err = v.once(v.key("deleted", n), func() ([]byte, error) { return nil, v.remove(n) })
	}
	return err
}

func (v *streamView) show(parts []string) error {
	for n, content := range parts {
		if n == len(v.sent) {
			m, err := v.create(n, content)
			if err != nil {
				return err
			}
			v.sent = append(v.sent, m)
		}
		if v.sent[n].content != content {
			v.sent[n].content = ""
			if err := v.edit(n, content); err != nil {
				return err
			}
			v.sent[n].content = content
		}
	}
	return nil
}

// create sends the n-th message, or gets its id if an earlier run has sent it.
func (v *streamView) create(n int, content string) (m streamMessage, err error) {
	key := v.key("message", n)
	first, err := v.once(key, func() ([]byte, error) { return []byte(content), nil })
	if err != nil {
		return m, err
	}
	create := dgo.MessageCreate{Content: string(first), AllowedMentions: noMentions()}.WithEphemeral(v.private)
	var sent *dgo.Message
	switch {
	case v.i == nil:
		sent, err = v.client.CreateMessage(v.channel, create, v.c.RequestKey(key))
	case n > 0:
		sent, err = v.client.CreateFollowupMessage(v.i.ApplicationID(), v.i.Token(), create, v.c.RequestKey(key))
	case v.i.reply.awaitsSubstitute():
		sent, err = v.i.sendResponse(create)
	default:
		return m, nil // the first message exists: it is the deferral, or its substitute
	}
	if err != nil {
		return m, err
	}
	m.id = sent.ID
	v.private = v.private || isPrivate(sent)
	if n >= v.earlier {
		m.content = create.Content
	}
	return m, nil
}

func (v *streamView) edit(n int, content string) (err error) {
	update := dgo.MessageUpdate{Content: &content, AllowedMentions: noMentions()}
	var edited *dgo.Message
	switch {
	case v.i == nil:
		edited, err = v.client.UpdateMessage(v.channel, v.sent[n].id, update)
	case n > 0:
		edited, err = v.client.UpdateFollowupMessage(v.i.ApplicationID(), v.i.Token(), v.sent[n].id, update)
	default:
		edited, err = v.i.Edit(update)
	}
	if !v.private && err == nil {
		v.private = isPrivate(edited)
	}
	return err
}

func (v *streamView) remove(n int) error {
	m, err := v.create(n, "")
	if err != nil {
		return err
	}
	if v.i == nil {
		return unlessGone(v.client.DeleteMessage(v.channel, m.id))
	}
	return unlessGone(v.client.DeleteFollowupMessage(v.i.ApplicationID(), v.i.Token(), m.id))
}
