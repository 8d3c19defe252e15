package report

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
	"github.com/botnode/botnode/internal/diagnostics/bundle"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/peers"
)

// Inspector returns the process's own files for a bundle, and the secrets that it was given. It records
// a CPU profile for the given duration.
type Inspector func(ctx context.Context, profile time.Duration) (files []bundle.File, secrets []string)

// BundleTimeout is how long a node has to pack its archive for a bundle, beyond the time of the profile.
const BundleTimeout = 10 * time.Second

var _ admin.Debugger = (*Cluster)(nil)

// DebugBundle implements admin.Debugger.
func (c *Cluster) DebugBundle(ctx context.Context, w io.Writer, profile time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, profile+BundleTimeout)
	defer cancel()
	ids := []string{c.Self.ID} // even without a cluster
	for _, s := range c.Raft.Servers() {
		ids = append(ids, s.ID)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	archives := make([][]byte, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() { archives[i] = c.archiveOf(ctx, id, profile) })
	}
	wg.Wait()
	return bundle.Join(w, archives)
}

// archiveOf asks a node to pack its archive for a bundle. If the node doesn't answer, the archive holds the error.
func (c *Cluster) archiveOf(ctx context.Context, id string, profile time.Duration) []byte {
	archive, err := c.askForArchive(ctx, id, profile)
	if err == nil {
		return archive
	}
	reason := bundle.File{Name: "error.txt", Data: []byte(err.Error() + "\n")}
	archive, _ = bundle.Pack(id, []bundle.File{reason}, nil) // can't fail
	return archive
}

func (c *Cluster) askForArchive(ctx context.Context, id string, profile time.Duration) ([]byte, error) {
	if id == c.Self.ID {
		return c.localArchive(ctx, profile)
	}
	addr, ok := c.Peers.Reach(id)
	if !ok {
		return nil, errs.ErrUnreachable
	}
	a, err := c.Peers.Ask(ctx, addr, peers.Request{Kind: "debug", Seconds: int(profile.Seconds())})
	if err != nil || a.Debug == nil {
		return nil, cmp.Or(err, errOtherVersion)
	}
	return a.Debug, nil
}

// answerBundle answers a request for this node's archive for a bundle.
func (c *Cluster) answerBundle(ctx context.Context, req peers.Request) (peers.Answer, error) {
	archive, err := c.localArchive(ctx, time.Duration(req.Seconds)*time.Second)
	return peers.Answer{Debug: archive}, err
}

// localArchive packs this node's archive for a bundle.
func (c *Cluster) localArchive(ctx context.Context, profile time.Duration) ([]byte, error) {
	var files []bundle.File
	var secrets []string
	if c.Inspect != nil {
		files, secrets = c.Inspect(ctx, profile)
	}
	secrets = append(secrets, c.Bots.Tokens()...)
	status, err := c.Status(ctx)
	if err != nil {
		files = append(files, bundle.File{Name: "status-error.txt", Data: []byte(err.Error() + "\n")})
	}
	for _, file := range []struct {
		name string
		v    any
	}{{"status.json", admin.StatusWithoutOutput(status)}, {"bots.json", c.configurations()}} {
		text, err := json.MarshalIndent(file.v, "", " ")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.name, err)
		}
		files = append(files, bundle.File{Name: file.name, Data: text})
	}
	slices.SortFunc(files, func(a, b bundle.File) int { return cmp.Compare(a.Name, b.Name) })
	return bundle.Pack(c.Self.ID, files, secrets)
}

// configurations returns the replicated configurations of all bots.
func (c *Cluster) configurations() map[string]json.RawMessage {
	out := make(map[string]json.RawMessage)
	c.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			out[name], _ = json.Marshal(s.Bot(name).Config) // GET /v1/config does the same
		}
	})
	return out
}
