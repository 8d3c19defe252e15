package why

import (
	"context"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// StoriesDir is the subdirectory of a data directory that holds the stories.
const StoriesDir = "stories"

// Stories runs a node's store of stories (package story), and searches the stores of all nodes. A story is what became
// of one event. Stories judges nothing: it returns records, and says where some may be missing.
type Stories struct {
	id    string
	store *story.Store // nil if the node keeps none
	state *replica.Replica
	peers *peers.Peers
	log   *zap.Logger
}

// OpenStories opens a node's store of stories. If the options turn stories off, it deletes those on disk, since nothing
// would expire or erase them any more.
func OpenStories(o story.Options, state *replica.Replica, p *peers.Peers) *Stories {
	s := &Stories{id: o.Node, state: state, peers: p, log: o.Log}
	if !o.Off() {
		s.store = story.Open(o)
	} else if err := o.Folder.Clear(); err != nil {
		s.warnKept(err)
	}
	return s
}

func (s *Stories) warnKept(err error) {
	s.log.Warn("can't delete old event records (kept for `botnode why`); check the disk",
		zap.String("code", "stories_kept"), zap.Error(err))
}

// Recorder returns what takes the node's records; nil if it keeps none.
func (s *Stories) Recorder() story.Recorder {
	if s.store == nil {
		return nil
	}
	return s.store
}

// Write writes the records until ctx ends.
func (s *Stories) Write(ctx context.Context) {
	if s.store != nil {
		s.store.Run(ctx)
	}
}

// Close ends the store, after Write has returned. A node that is killed doesn't write its last records.
func (s *Stories) Close(killed bool) {
	if s.store == nil {
		return
	}
	if killed {
		s.store.Abandon()
	} else {
		s.store.Close()
	}
}

// Forget removes a subject's records from this node, and returns their number.
func (s *Stories) Forget(ctx context.Context, of story.Subject) (int, error) {
	if s.store == nil {
		return 0, nil
	}
	return s.store.Forget(ctx, of)
}

// FollowBots deletes the stories of removed bots, until ctx ends. That includes bots that were removed while this node
// was down.
func (s *Stories) FollowBots(ctx context.Context) {
	for s.store != nil {
		changed := s.state.TopologyChanged()
		for name, identity := range s.bots() {
			if err := s.store.SetBot(ctx, name, identity); err != nil && ctx.Err() == nil {
				s.warnKept(err)
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// bots returns an identity for each bot's name, which changes when the bot is removed or added again. It returns none
// while the log is being replayed, since the state then has the bots of the past.
func (s *Stories) bots() map[string]uint64 {
	if !s.state.CaughtUp() {
		return nil
	}
	all := make(map[string]uint64)
	s.state.View(func(st *fsm.State) {
		for _, name := range st.BotNames() {
			all[name] = st.Bot(name).FirstEpoch()
		}
		for _, name := range st.RemovedBots() {
			all[name] = story.NoBot
		}
	})
	return all
}
