package admin

import "context"

// Origin is the cluster that saved a backup, as the backup's header names it. It is the body of
// POST /v1/restore/origin.
type Origin struct {
	Cluster string   `json:"cluster"`
	Addrs   []string `json:"addrs"` // the cluster addresses of its nodes
	TLS     bool     `json:"tls"`   // its nodes use TLS
}

// OriginFound is the answer to POST /v1/restore/origin.
type OriginFound struct {
	// Addr is where a node of that cluster answers; "" if none does, or if it is this cluster.
	Addr string `json:"addr"`
}

// Origins looks for the cluster that saved a backup.
type Origins interface {
	// FindOrigin returns OriginFound.Addr.
	FindOrigin(ctx context.Context, o Origin) (addr string)
}

// originRoutes serve Origins.
type originRoutes struct{ Origins }

func (r originRoutes) find(q *request) error {
	var o Origin
	if err := q.body(&o); err != nil {
		return err
	}
	return q.json(OriginFound{Addr: r.FindOrigin(q.Context(), o)})
}

// FindOrigin asks whether the cluster that saved a backup still answers. It changes nothing.
func (c *Client) FindOrigin(ctx context.Context, o Origin) (out OriginFound, err error) {
	return out, c.post(ctx, "/restore/origin", o, &out)
}
