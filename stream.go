package botnode

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/pause"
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
	// gets a signal when the text has grown
	grown chan struct{}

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
