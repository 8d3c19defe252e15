package admin

import "context"

// ReshardRequest is the body of POST /v1/reshard.
type ReshardRequest struct {
	// To is the new number of shards: a multiple of the current number.
	To int `json:"to"`
	// DryRun only reports the cost.
	DryRun bool `json:"dry_run,omitempty"`
	// Abort cancels resharding, as long as no new shard has taken over its guilds.
	Abort bool `json:"abort,omitempty"`
}

// Reshard is the answer to POST /v1/reshard: the progress or the cost of resharding a bot.
type Reshard struct {
	Bot  string `json:"bot"`
	From int    `json:"from"`
	To   int    `json:"to"` // 0 if the bot isn't resharding
	// Done is how many of the new shards have their guilds.
	Done int `json:"done"`
	// Starts is how many of today's session starts the remaining shards need. Left is how many are
	// available, not counting the reserve.
	Starts int `json:"starts"`
	Left   int `json:"left"`
	// RestMS estimates how long the remaining shards take, in milliseconds.
	RestMS int64 `json:"rest_ms"`
	// VoiceCalls is how many voice calls of the bot end by it. It is 0 once the bot is resharding.
	VoiceCalls int `json:"voice_calls,omitempty"`
}

func (r sessionRoutes) reshard(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var body ReshardRequest
	if err := q.body(&body); err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.Reshard(ctx, bot, body)
	if err != nil {
		return err
	}
	return q.json(out)
}

// Reshard raises the running bot's shard count. It returns at once; the status shows the progress.
func (c *Client) Reshard(ctx context.Context, req ReshardRequest) (out Reshard, err error) {
	return out, c.post(ctx, "/reshard", req, &out)
}
