// Package chunks collects Discord's answer to a request for guild members. It reads the chunks from the
// journal, which every node has, so the node that asks needn't own the shard.
package chunks

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Node has a bot's journal.
type Node interface {
	// Bot shows a bot's state on this node.
	Bot(name string, f func(*fsm.Bot)) (uint64, error)
	// Changed returns a channel that is closed at the next change of the state.
	Changed() <-chan struct{}
	// View shows the whole state on this node.
	View(f func(*fsm.State)) uint64
}

// errRestored ends the wait for an answer after a backup has been restored. The session that was asked, or the journal
// entries with its answer, may be gone.
var errRestored = errors.New("botnode: the member list is incomplete: " +
	"a backup was restored during the request; repeat it")

func generationOf(n Node) (generation uint64) {
	n.View(func(s *fsm.State) { generation = s.Generation })
	return generation
}

// errGone means that the journal dropped the answer before it was read.
var errGone = errors.New("botnode: the member list is incomplete: " +
	"some of Discord's response was dropped before it was read; request fewer members")

// Collect calls ask with a new nonce, and returns the members of all chunks that carry this nonce. If
// Discord rate-limits the request, Collect asks again after the wait that Discord names.
func Collect(ctx context.Context, n Node, bot string, ask func(nonce string) error) ([]dgo.Member, error) {
	var nonce [12]byte
	_, _ = rand.Read(nonce[:]) // never fails
	a := answer{nonce: hex.EncodeToString(nonce[:]), seen: make(map[int]bool)}
	generation := generationOf(n)
	_, _ = n.Bot(bot, func(b *fsm.Bot) { a.pos = b.LastPos })
	if err := ask(a.nonce); err != nil {
		return nil, err
	}
	var again <-chan time.Time
	for {
		changed := n.Changed()
		if generationOf(n) != generation {
			return nil, errRestored
		}
		if err := a.read(n, bot); err != nil {
			return nil, err
		}
		if a.total > 0 && len(a.seen) >= a.total {
			return a.members, nil
		}
		if a.retry > 0 {
			again = time.After(a.retry)
			a.retry = 0
		}
		select {
		case <-changed:
		case <-again:
			if err := ask(a.nonce); err != nil {
				return nil, err
			}
		case <-ctx.Done():
			return nil, fmt.Errorf("botnode: member request interrupted after %d chunks: %w",
				len(a.seen), context.Cause(ctx))
		}
	}
}

// answer collects the chunks that have arrived for one request.
type answer struct {
	nonce   string
	retry   time.Duration // the wait that Discord has asked for, or 0
	pos     uint64        // the last journal entry that was read
	seen    map[int]bool  // the indexes of the chunks so far
	total   int           // how many chunks there are; 0 until the first one arrives
	members []dgo.Member
}

// read adds the chunks among the journal's new entries. It decodes them outside of the state's lock.
func (a *answer) read(n Node, bot string) error {
	var found []*fsm.Entry
	gone := false
	_, _ = n.Bot(bot, func(b *fsm.Bot) {
		gone = a.pos+1 < b.RetainedFirst()
		for e := range b.RetainedFrom(a.pos + 1) {
			a.pos = e.Pos
			if e.Type == discord.EventGuildMembersChunk || e.Type == discord.EventRateLimited {
				found = append(found, e)
			}
		}
	})
	if gone {
		return errGone
	}
	for _, e := range found {
		if err := a.add(e); err != nil {
			return err
		}
	}
	return nil
}

// add records a chunk or a rate limit, if it belongs to this request.
func (a *answer) add(e *fsm.Entry) error {
	if !bytes.Contains(e.Raw, []byte(a.nonce)) {
		return nil // each waiting request sees the chunks of all others, and a search costs far less than decoding them
	}
	var chunk struct {
		RetryAfter float64 `json:"retry_after"`
		Meta       struct {
			Nonce string `json:"nonce"`
		} `json:"meta"`
		Guild   snowflake.ID    `json:"guild_id"`
		Nonce   string          `json:"nonce"`
		Index   int             `json:"chunk_index"`
		Count   int             `json:"chunk_count"`
		Members json.RawMessage `json:"members"`
	}
	switch {
	case json.Unmarshal(e.Raw, &chunk) != nil:
		return nil // an unreadable event answers no request
	case e.Type == discord.EventRateLimited:
		if chunk.Meta.Nonce == a.nonce {
			a.retry = time.Duration(max(chunk.RetryAfter, 0.1) * float64(time.Second))
		}
		return nil
	case chunk.Nonce != a.nonce, a.seen[chunk.Index]: // a request that was retried is answered twice
		return nil
	}
	var members []dgo.Member
	if err := json.Unmarshal(chunk.Members, &members); err != nil {
		// The decoder's error is left out, since it quotes the payload.
		return errors.New("botnode: can't decode the members in a GUILD_MEMBERS_CHUNK event")
	}
	for i := range members {
		members[i].GuildID = chunk.Guild
	}
	a.seen[chunk.Index] = true
	a.total = max(1, chunk.Count)
	a.members = append(a.members, members...)
	return nil
}
