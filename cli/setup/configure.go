package setup

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// keysOfSetup returns those of the bot's settings that setup may change.
func keysOfSetup(c *fsm.Config) map[string]any {
	return map[string]any{
		link.KeyMaxMemory: c.WorkerMaxMemory, link.KeyRestartAt: c.WorkerRestartAt,
		"placement": c.Placement, "shards": c.Shards,
	}
}

// configure changes some of keysOfSetup, and sends nothing if they stay the same.
func configure(ctx context.Context, client *api.Client, change func(*fsm.Config)) error {
	return try(ctx, startWait, func(ctx context.Context) error {
		now, err := client.Config(ctx)
		if err != nil {
			return err
		}
		var c fsm.Config
		var keys map[string]json.RawMessage // fsm.Config lacks the keys of a newer node
		if err := errors.Join(json.Unmarshal(now.Config, &c), json.Unmarshal(now.Config, &keys)); err != nil {
			return err
		}
		before := keysOfSetup(&c)
		change(&c)
		changed := keysOfSetup(&c)
		maps.DeleteFunc(changed, func(key string, value any) bool { return value == before[key] })
		if len(changed) == 0 {
			return nil
		}
		for key, value := range changed {
			keys[key], _ = json.Marshal(value) // numbers, texts and booleans can't fail
		}
		next, err := json.Marshal(keys)
		if err == nil {
			_, err = client.Configure(ctx, now.Revision, next)
		}
		return err
	})
}

func readConfig(ctx context.Context, client *api.Client) (c fsm.Config, err error) {
	now, err := client.Config(ctx)
	if err == nil {
		err = json.Unmarshal(now.Config, &c)
	}
	return c, err
}
