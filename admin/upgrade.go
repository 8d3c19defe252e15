package admin

import "context"

// Finalized is the answer to POST /v1/upgrade/finalize.
type Finalized struct {
	Rules  uint64 `json:"rules"`  // the rules in force
	Before uint64 `json:"before"` // those before the request; the same if none were held back
}

// Upgrades ends an upgrade.
type Upgrades interface {
	// Finalize brings the rules of this version into force, although nodes hold them back.
	Finalize(ctx context.Context) (Finalized, error)
}

// upgradeRoutes serve Upgrades.
type upgradeRoutes struct{ Upgrades }

func (r upgradeRoutes) finalize(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.Finalize(ctx)
	if err != nil {
		return err
	}
	return q.json(out)
}

// FinalizeUpgrade brings the rules that nodes hold back into force. From then on the previous
// version can't read the cluster's directories and backups.
func (c *Client) FinalizeUpgrade(ctx context.Context) (out Finalized, err error) {
	return out, c.post(ctx, "/upgrade/finalize", struct{}{}, &out)
}
