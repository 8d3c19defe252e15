package api

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
)

// interactionWait is how long an answer to an interaction waits for this node to apply the interaction: the client may
// have got it from a node that is ahead. A node that lags for longer counts as out of contact with its cluster, and
// says so to the client.
const interactionWait = time.Second

// Limits on such waiting requests: in total, and per address.
const (
	maxInteractionWaits   = 256
	maxInteractionWaitsOf = 64
)

// maxToken is the length in bytes above which an interaction's token isn't even looked up.
const maxToken = 1024

// interactionPath is the part of a path that identifies an interaction: its token, and the interaction's
// id (for a callback) or the application's (for a webhook).
type interactionPath struct {
	callback bool
	id       discord.Snowflake
	token    string
}

// parseInteraction reads the path of a request that carries a token of its own.
func parseInteraction(path string) (p interactionPath, ok bool) {
	segs := strings.Split(path, "/") // it begins with a slash
	if len(segs) < 4 {
		return p, false
	}
	token, err := url.PathUnescape(segs[3])
	id, idErr := discord.ParseSnowflake(segs[2])
	if err != nil || idErr != nil || token == "" || len(token) > maxToken {
		return p, false
	}
	return interactionPath{callback: segs[1] == "interactions", id: id, token: token}, true
}

// names reports whether the path has the id that belongs to an interaction's token.
func (p interactionPath) names(interaction, application discord.Snowflake) bool {
	if p.callback {
		return p.id == interaction
	}
	return p.id == application
}

// senderOfAnswer authenticates a request by its interaction's token. Discord itself requires no more, and only a
// receiver of the interaction has the token. If a worker and clients may all have got it, the address decides.
func (h *Handler) senderOfAnswer(r *http.Request, p interactionPath, now time.Time) (c client, ok bool) {
	c, ok = h.clientOfInteraction(p, now)
	if h.o.Workers == nil {
		return c, ok
	}
	worker, found := h.o.Workers.FindAnswerer(r, p.token)
	mayBeWorker := found && p.names(worker.Interaction.ID, worker.Interaction.Application)
	if mayBeWorker && (worker.IsAtSource || !ok) {
		return client{Client: worker.Client}, true
	}
	return c, ok
}

// clientOfInteraction is senderOfAnswer for the bot's clients.
func (h *Handler) clientOfInteraction(p interactionPath, now time.Time) (c client, ok bool) {
	h.o.Backend.View(func(st *fsm.State) {
		for _, name := range st.BotNames() {
			b := st.Bot(name)
			in, known := b.Interaction(p.token)
			if !known {
				continue
			}
			isLive := now.UnixMilli() < in.At+fsm.InteractionLife
			ok = p.names(in.ID, in.Application) && isLive && b.AnyClientKey(fsm.RightREST)
			if ok {
				c.Client = clients.Client{
					Bot: name, Rights: fsm.RightREST, Hash: clients.HashKey("interactions of " + name),
				}
			}
			return
		}
	})
	return c, ok
}

// awaitInteraction is like clientOfInteraction, but waits for this node to apply the interaction.
func (h *Handler) awaitInteraction(ctx context.Context, addr netip.Prefix, p interactionPath) (c client, ok bool) {
	free := h.waits.take(clients.HashKey(addr.String()))
	if free == nil {
		return c, false
	}
	defer free()
	ctx, cancel := context.WithTimeout(ctx, interactionWait)
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	for {
		changed := h.o.Backend.Changed() // before the lookup, so that no change is missed
		if c, ok = h.clientOfInteraction(p, time.Now()); ok {
			return c, true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return c, false
		}
	}
}
