package examine

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/bundle"
	"github.com/botnode/botnode/node/peers"
)

// Inspector returns the process's own files for a bundle, and the secrets that it was given. It records
// a CPU profile for the given duration.
type Inspector func(ctx context.Context, profile time.Duration) (files []bundle.File, secrets []string)

// PartTimeout is how long a node has for its part of a bundle, beyond the time of the profile.
const PartTimeout = 10 * time.Second

var _ admin.Debugger = (*Examiner)(nil)

// DebugBundle implements admin.Debugger.
func (x *Examiner) DebugBundle(ctx context.Context, w io.Writer, profile time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, profile+PartTimeout)
	defer cancel()
	ids := []string{x.ID} // even without a cluster
	for _, s := range x.Raft.Servers() {
		ids = append(ids, s.ID)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	parts := make([][]byte, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() { parts[i] = x.partOf(ctx, id, profile) })
	}
	wg.Wait()
	return bundle.Join(w, parts)
}

// partOf asks a node for its part of a bundle. If the node doesn't answer, the part holds the error.
func (x *Examiner) partOf(ctx context.Context, id string, profile time.Duration) []byte {
	part, err := x.askPart(ctx, id, profile)
	if err == nil {
		return part
	}
	part, _ = bundle.Pack(id, []bundle.File{{Name: "error.txt", Data: []byte(err.Error() + "\n")}}, nil) // can't fail
	return part
}

func (x *Examiner) askPart(ctx context.Context, id string, profile time.Duration) ([]byte, error) {
	if id == x.ID {
		return x.part(ctx, profile)
	}
	addr, ok := x.Peers.Reach(id)
	if !ok {
		return nil, admin.ErrUnreachable
	}
	a, err := x.Peers.Ask(ctx, addr, peers.Request{Kind: "debug", Seconds: int(profile.Seconds())})
	if err != nil || a.Debug == nil {
		return nil, cmp.Or(err, errOtherVersion)
	}
	return a.Debug, nil
}

// AnswerPart answers a request for this node's part of a bundle.
func (x *Examiner) AnswerPart(ctx context.Context, req peers.Request) (peers.Answer, error) {
	part, err := x.part(ctx, time.Duration(req.Seconds)*time.Second)
	return peers.Answer{Debug: part}, err
}

// part packs this node's part of a bundle.
func (x *Examiner) part(ctx context.Context, profile time.Duration) ([]byte, error) {
	var files []bundle.File
	var secrets []string
	if x.Inspect != nil {
		files, secrets = x.Inspect(ctx, profile)
	}
	secrets = append(secrets, x.Tokens()...)
	status, err := x.Status(ctx)
	if err != nil {
		files = append(files, bundle.File{Name: "status-error.txt", Data: []byte(err.Error() + "\n")})
	}
	for _, part := range []struct {
		name string
		v    any
	}{{"status.json", status}, {"bots.json", x.configurations()}} {
		text, err := json.MarshalIndent(part.v, "", " ")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", part.name, err)
		}
		files = append(files, bundle.File{Name: part.name, Data: text})
	}
	slices.SortFunc(files, func(a, b bundle.File) int { return cmp.Compare(a.Name, b.Name) })
	return bundle.Pack(x.ID, files, secrets)
}

// configurations returns the replicated configurations of all bots.
func (x *Examiner) configurations() map[string]json.RawMessage {
	out := make(map[string]json.RawMessage)
	x.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			out[name], _ = json.Marshal(s.Bot(name).Config) // GET /v1/config does the same
		}
	})
	return out
}
