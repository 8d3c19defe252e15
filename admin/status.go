package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Above manyShards the status shows the worst shards only.
const (
	manyShards  = 64
	worstShards = 10
)

// Reporter reports the condition of the node and its cluster.
type Reporter interface {
	// Status collects the status of this node and of the others that respond.
	Status(ctx context.Context) (api.Status, error)
	// Live returns an error if the node's loops make no progress.
	Live() error
	// Ready returns the node's readiness checks with their results.
	Ready() []Check
	// Examine has every node examine itself: its disk, its clock, whom it reaches.
	Examine(ctx context.Context) []api.Examination
}

// Check is one readiness check of a node.
type Check struct {
	Name    string
	Problem string // what is wrong, "" if nothing is
}

// reportRoutes report the cluster's condition.
type reportRoutes struct{ Reporter }

// visibleStatus returns the status as the caller may see it.
func (r reportRoutes) visibleStatus(q *request) (api.Status, error) {
	st, err := r.Status(q.Context())
	if !q.seesOutput() {
		st = StatusWithoutOutput(st)
	}
	return st, err
}

// read reads the status and sets the headers that go with it.
func (r reportRoutes) read(q *request) (api.Status, error) {
	st, err := r.visibleStatus(q)
	if err != nil {
		return st, err
	}
	read := Read{Index: st.AppliedIndex, Stale: st.Stale}
	if st.Leader != nil {
		read.Leader = st.Leader.ID
	}
	q.setFreshness(read)
	if bot := q.URL.Query().Get("bot"); bot != "" && len(st.Bots) > 0 { // without bots the status says what is missing
		st.Bots = slices.DeleteFunc(st.Bots, func(b api.Bot) bool { return b.Name != bot })
		st.Shards = slices.DeleteFunc(st.Shards, func(s api.Shard) bool { return s.Bot != bot })
		if len(st.Bots) == 0 {
			return st, q.unknownBot(bot)
		}
	}
	return st, nil
}

func (r reportRoutes) status(q *request) error {
	st, err := r.read(q)
	if err != nil {
		return err
	}
	if q.URL.Query().Get("shards") != "all" && len(st.Shards) > manyShards {
		st.Shards = worst(st.Shards, worstShards)
	}
	return q.json(st)
}

// severity orders the states of shards, the worst highest.
func severity(state string) int {
	switch state {
	case "ready":
		return 0
	case "manual":
		return 1
	case "moving":
		return 2
	case "resuming":
		return 3
	case "connecting":
		return 4
	}
	return 5
}

// worst returns the n shards that need attention most, the worst first.
func worst(shards []api.Shard, n int) []api.Shard {
	sorted := slices.Clone(shards)
	slices.SortStableFunc(sorted, func(a, b api.Shard) int {
		return cmp.Or(
			cmp.Compare(severity(b.State), severity(a.State)),
			cmp.Compare(b.Unacked, a.Unacked),
			cmp.Compare(b.LatencyMS, a.LatencyMS),
		)
	})
	return sorted[:min(n, len(sorted))]
}

func (r reportRoutes) nodes(q *request) error {
	st, err := r.read(q)
	if err != nil {
		return err
	}
	return q.json(st.Nodes)
}

func (r reportRoutes) node(q *request) error {
	st, err := r.read(q)
	if err != nil {
		return err
	}
	for _, n := range st.Nodes {
		if n.ID == q.PathValue("id") {
			return q.json(n)
		}
	}
	return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrUnknownNode, q.PathValue("id")),
		"`botnode node list` shows the nodes")
}

func (r reportRoutes) shards(q *request) error {
	st, err := r.read(q)
	if err != nil {
		return err
	}
	return q.json(st.Shards)
}

func (r reportRoutes) shard(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	st, err := r.read(q)
	if err != nil {
		return err
	}
	for _, sh := range st.Shards {
		if sh.Bot == bot && strconv.Itoa(sh.ID) == q.PathValue("id") {
			return q.json(sh)
		}
	}
	return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrUnknownShard, q.PathValue("id")),
		"`botnode shard list` shows the shards")
}

func (r reportRoutes) bots(q *request) error {
	st, err := r.read(q)
	if err != nil {
		return err
	}
	return q.json(st.Bots)
}

func getDigest(q *request) error {
	var d api.Digest
	d.AppliedIndex = q.state.View(func(st *fsm.State) { d.Digest = st.Digest().String() })
	q.w.Header().Set("Botnode-Index", strconv.FormatUint(d.AppliedIndex, 10))
	return q.json(d)
}

func (r reportRoutes) livez(w http.ResponseWriter, _ *http.Request) {
	if err := r.Live(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = w.Write([]byte("ok\n"))
}

func (r reportRoutes) readyz(w http.ResponseWriter, req *http.Request) {
	checks := r.Ready()
	answer := "ok"
	if slices.ContainsFunc(checks, func(c Check) bool { return c.Problem != "" }) {
		answer = "not ready"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if answer != "ok" {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	if req.URL.Query().Has("verbose") {
		for _, c := range checks {
			if c.Problem == "" {
				_, _ = fmt.Fprintln(w, "[+]", c.Name)
			} else {
				_, _ = fmt.Fprintf(w, "[-] %s: %s\n", c.Name, c.Problem)
			}
		}
	}
	_, _ = fmt.Fprintln(w, answer)
}

func (r reportRoutes) examinations(q *request) error {
	return q.json(r.Examine(q.Context()))
}
