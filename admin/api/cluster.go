package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/botnode/botnode/admin/internal/wire"
)

// InitResult is the answer to POST /v1/init.
type InitResult struct {
	ClusterID string `json:"cluster_id"`
	Made      bool   `json:"made"` // false where the node belonged to that cluster already
}

// JoinResult is the answer to POST /v1/join.
type JoinResult struct {
	ClusterID string      `json:"cluster_id"`
	Stages    []JoinStage `json:"stages"`
	TookMS    int64       `json:"took_ms"`
	// Already is set if the node was a member of that cluster before the request.
	Already bool `json:"already,omitempty"`
}

// JoinStage is a step of a join and when it was reached, counted from its
// beginning.
type JoinStage struct {
	Stage string `json:"stage"` // contacted, nonvoter, caught_up, voter
	AtMS  int64  `json:"at_ms"`
}

// JoinLine is one line of a join's streamed response. Exactly one field is set.
type JoinLine struct {
	Stage  string      `json:"stage,omitempty"`
	Result *JoinResult `json:"result,omitempty"`
	Error  *APIError   `json:"error,omitempty"`
}

// Init bootstraps a cluster on the node, unless the node already belongs to one.
func (c *Client) Init(ctx context.Context) (InitResult, error) {
	var res InitResult
	err := c.do(ctx, call{method: http.MethodPost, path: "/v1/init"}, &res)
	return res, err
}

// Join makes the node join the cluster of the node at peer. token is a join token, "" where none is
// needed. stage, if not nil, is called at each step.
func (c *Client) Join(ctx context.Context, peer, token string, stage func(string)) (JoinResult, error) {
	req := map[string]string{"peer": peer}
	if token != "" {
		req["token"] = token
	}
	body, err := json.Marshal(req)
	if err != nil {
		return JoinResult{}, err
	}
	r := call{method: http.MethodPost, path: "/v1/join", body: body, accept: "application/x-ndjson"}
	res, err := c.open(ctx, r)
	if err != nil {
		return JoinResult{}, err
	}
	defer func() { _ = res.Body.Close() }()
	lines := json.NewDecoder(res.Body)
	for {
		var l JoinLine
		switch err := lines.Decode(&l); {
		case err != nil:
			return JoinResult{}, c.transportError(r, err)
		case l.Error != nil:
			return JoinResult{}, l.Error
		case l.Result != nil:
			return *l.Result, nil
		case stage != nil:
			stage(l.Stage)
		}
	}
}

// Leave makes the node hand everything over and leave its cluster.
func (c *Client) Leave(ctx context.Context) error {
	return c.command(ctx, http.MethodPost, "/leave", nil)
}

// Nodes returns the nodes.
func (c *Client) Nodes(ctx context.Context) (out []Node, err error) {
	return out, c.get(ctx, "/nodes", nil, &out)
}

// Node returns one node.
func (c *Client) Node(ctx context.Context, id string) (out Node, err error) {
	return out, c.get(ctx, "/nodes/"+wire.Segment(id), nil, &out)
}

// Drain sets whether a node is kept free of shards.
func (c *Client) Drain(ctx context.Context, id string, on bool) error {
	method := http.MethodDelete
	if on {
		method = http.MethodPost
	}
	return c.command(ctx, method, "/nodes/"+wire.Segment(id)+"/drain", nil)
}

// MarkOutdated sets Node.Outdated.
func (c *Client) MarkOutdated(ctx context.Context, id string, on bool) error {
	method := http.MethodDelete
	if on {
		method = http.MethodPost
	}
	return c.command(ctx, method, "/nodes/"+wire.Segment(id)+"/outdated", nil)
}

// RemoveNode removes a node that is gone; with force also one that is up.
func (c *Client) RemoveNode(ctx context.Context, id string, force bool) error {
	r := call{method: http.MethodDelete, path: "/v1/nodes/" + wire.Segment(id)}
	if force {
		r.query = url.Values{"force": {"true"}}
	}
	return c.do(ctx, r, nil)
}

// SetVoter promotes or demotes a node.
func (c *Client) SetVoter(ctx context.Context, id string, voter bool) error {
	verb := "/demote"
	if voter {
		verb = "/promote"
	}
	return c.command(ctx, http.MethodPost, "/nodes/"+wire.Segment(id)+verb, nil)
}

// TransferLeadership moves leadership to a node, "" for any other.
func (c *Client) TransferLeadership(ctx context.Context, to string) error {
	return c.command(ctx, http.MethodPost, "/leader/transfer", wire.Target{To: to})
}

// Finalized is the answer to POST /v1/upgrade/finalize.
type Finalized struct {
	Rules  uint64 `json:"rules"`  // the rules version that is now in force
	Before uint64 `json:"before"` // the version before the request; equals Rules if nothing was held back
}

// FinalizeUpgrade brings the newest rules version (the cluster's data format) into force, although nodes were started
// with --hold-rules. From then on the previous version of the program can't read the cluster's directories and backups.
func (c *Client) FinalizeUpgrade(ctx context.Context) (out Finalized, err error) {
	return out, c.post(ctx, "/upgrade/finalize", struct{}{}, &out)
}
