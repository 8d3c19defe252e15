package commands

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"
)

// commandSet holds the program's commands in one scope, which is either "global" or a guild's id.
type commandSet struct {
	client disgorest.Rest
	app    snowflake.ID
	scope  string
	defs   []dgo.ApplicationCommandCreate
}

// register brings the scope's commands at Discord in line with the program's. stored is the fingerprint of the last
// registration. The result is the fingerprint to store: stored itself if nothing had to change, or "" if the program
// has no commands in the scope.
func (s commandSet) register(ctx context.Context, stored string) (string, error) {
	hash, err := hashOf(s.app, s.defs)
	if err != nil {
		return "", err
	}
	has, err := s.do(ctx, http.MethodGet, nil)
	switch {
	case len(s.defs) == 0 && inaccessible(err):
		return "", nil // a guild that the bot has left has none of its commands
	case err != nil:
		return "", err
	case stored == s.fingerprint(hash, has):
		return stored, nil
	}
	want := make([]any, 0, len(s.defs)+1)
	for _, def := range s.defs {
		want = append(want, def)
	}
	for _, c := range has {
		if s.foreign(c) {
			want = append(want, c.definition())
		}
	}
	if has, err = s.do(ctx, http.MethodPut, want); err != nil || len(s.defs) == 0 {
		return "", err
	}
	return s.fingerprint(hash, has), nil
}

// foreign reports whether a command must be kept although the program doesn't define it. That is an
// Activity's Entry Point command: Discord creates it, and rejects a bulk overwrite that omits it
// (interactions/application-commands.mdx, "Entry Point Commands").
func (s commandSet) foreign(c registeredCommand) bool {
	const entryPoint = dgo.ApplicationCommandTypePrimaryEntryPoint
	return c.Type == entryPoint && !slices.ContainsFunc(s.defs, func(def dgo.ApplicationCommandCreate) bool {
		return def.Type() == entryPoint
	})
}

// fingerprint combines the hash of the definitions with the ids and versions of the commands that Discord has. If
// somebody deletes, recreates or edits a command at Discord, its id or version changes, and so does the fingerprint.
func (s commandSet) fingerprint(hash string, has []registeredCommand) string {
	var made []string
	for _, c := range has {
		if !s.foreign(c) {
			made = append(made, c.ID.String()+" "+c.Version.String())
		}
	}
	slices.Sort(made)
	sum := sha256.Sum256([]byte(strings.Join(made, "\n")))
	return hash + " " + hex.EncodeToString(sum[:8])
}

// do reads or replaces all commands of the scope (interactions/application-commands.mdx,
// "Bulk Overwrite Global Application Commands").
func (s commandSet) do(ctx context.Context, method string, body any) (has []registeredCommand, err error) {
	get := disgorest.GetGlobalCommands
	put := disgorest.SetGlobalCommands
	params := []any{s.app}
	if s.scope != globalScope {
		get = disgorest.GetGuildCommands
		put = disgorest.SetGuildCommands
		params = append(params, s.scope)
	}
	endpoint := put.Compile(nil, params...)
	if method == http.MethodGet {
		endpoint = get.Compile(dgo.QueryValues{"with_localizations": true}, params...)
	}
	return has, s.client.Do(endpoint, body, &has, disgorest.WithCtx(ctx))
}

// registeredCommand is a command as Discord has it.
type registeredCommand struct {
	ID      snowflake.ID               `json:"id"`
	Version snowflake.ID               `json:"version"`
	Type    dgo.ApplicationCommandType `json:"type"`

	fields map[string]json.RawMessage
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *registeredCommand) UnmarshalJSON(b []byte) error {
	type plain registeredCommand
	if err := json.Unmarshal(b, (*plain)(c)); err != nil {
		return err
	}
	return json.Unmarshal(b, &c.fields)
}

// definition returns the command without the fields that Discord adds, so that it can be sent back to Discord.
func (c registeredCommand) definition() map[string]json.RawMessage {
	out := make(map[string]json.RawMessage)
	for key, value := range c.fields {
		switch key {
		case "id", "version", "application_id", "guild_id", "name_localized", "description_localized", "dm_permission":
		default:
			out[key] = value
		}
	}
	return out
}

// hashOf identifies definitions and the application that has them.
func hashOf(app snowflake.ID, defs []dgo.ApplicationCommandCreate) (string, error) {
	b, err := json.Marshal(defs)
	if err != nil {
		return "", fmt.Errorf("can't encode the command definitions: %w", err)
	}
	sum := sha256.Sum256(append([]byte(app.String()+" "), b...))
	return hex.EncodeToString(sum[:]), nil
}
