package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/trust"
)

// ClientKey is a key that the proxy's clients present instead of the bot's token.
type ClientKey struct {
	Bot       string   `json:"bot"`
	Name      string   `json:"name"`
	Rights    []string `json:"rights"` // events, rest, read, catchup
	CreatedMS int64    `json:"created_ms"`
	// Sessions counts the key's gateway sessions that can still be continued.
	Sessions int `json:"sessions"`
	// Key is the secret itself. Only the response that creates it includes it.
	Key string `json:"key,omitempty"`
}

// DefaultClientRights are the rights of a key that is created without any.
const DefaultClientRights = fsm.RightEvents | fsm.RightREST

// Accounts knows the bots' accounts at Discord.
type Accounts interface {
	// AccountID returns the id of a bot's user: a client key begins with it.
	AccountID(ctx context.Context, bot string) (discord.Snowflake, error)
}

// clientKeyRequest is the body that asks for a key.
type clientKeyRequest struct {
	Name   string   `json:"name"`
	Rights []string `json:"rights,omitempty"`
}

func listClientKeys(q *request) error {
	out := []ClientKey{}
	err := q.view(func(b *fsm.Bot) {
		sessions := make(map[string]int)
		for _, cs := range b.ClientSessions() {
			sessions[cs.Key]++
		}
		for _, k := range b.ClientKeys() {
			out = append(out, ClientKey{
				Bot: b.Name, Name: k.Name, Rights: strings.Split(k.Rights.String(), ","), CreatedMS: k.At, Sessions: sessions[k.Name],
			})
		}
	})
	if err != nil {
		return err
	}
	return q.json(out)
}

// accountRoutes are those that need a bot's account.
type accountRoutes struct{ Accounts }

func (a accountRoutes) createClientKey(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var b clientKeyRequest
	if err := q.body(&b); err != nil {
		return err
	}
	if err := checkName(b.Name, "a client key"); err != nil {
		return err
	}
	rights := DefaultClientRights
	if len(b.Rights) > 0 {
		var ok bool
		if rights, ok = fsm.ParseRights(strings.Join(b.Rights, ",")); !ok {
			return WithHint(fmt.Errorf("%w: rights %s", ErrBadRequest, strings.Join(b.Rights, ",")),
				"the rights are events, rest, read and catchup")
		}
	}
	if rights.Has(fsm.RightCatchUp) {
		if err := q.needsConsumers("keys with the right catchup"); err != nil {
			return err
		}
	}
	key, err := a.makeClientKey(q, bot, b.Name, rights)
	if err != nil {
		return err
	}
	return q.json(ClientKey{Bot: bot, Name: b.Name, Rights: strings.Split(rights.String(), ","), Key: key})
}

func (a accountRoutes) makeClientKey(q *request, bot, name string, rights fsm.Rights) (string, error) {
	ctx, cancel := q.command()
	defer cancel()
	account, err := a.AccountID(ctx, bot)
	if err != nil {
		return "", err
	}
	key, hash := trust.NewClientKey(account)
	res, err := q.change(func(st *fsm.State) (fsm.Command, error) {
		k := fsm.ClientKey{Name: name, Hash: hash, Rights: rights, At: time.Now().UnixMilli()}
		if b := st.Bot(bot); b != nil {
			if _, taken := b.ClientKeyNamed(name); taken {
				return nil, clientKeys.taken(name)
			}
			k.At = max(k.At, b.NextClientKeyAt(name))
		}
		return &fsm.PutClientKey{Bot: bot, Key: k}, nil
	})
	if err == nil && res.Code == fsm.Old {
		err = fmt.Errorf("%w: %s", ErrConflict, res.Msg)
	}
	return key, err
}

func revokeClientKey(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	name := q.PathValue("name")
	return q.done(q.revoke(clientKeys, name, func(st *fsm.State) (cmd fsm.Command, known bool) {
		var k fsm.ClientKey
		if b := st.Bot(bot); b != nil {
			k, known = b.ClientKeyNamed(name)
		}
		return &fsm.DropClientKey{Bot: bot, Name: name, Hash: k.Hash}, known
	}))
}

// ClientKeys lists the bot's client keys.
func (c *Client) ClientKeys(ctx context.Context) (out []ClientKey, err error) {
	return out, c.get(ctx, "/client-keys", nil, &out)
}

// CreateClientKey creates a client key and returns it; it is shown only once. Without rights it gets
// DefaultClientRights. After ErrUnknownOutcome the key may exist with its secret lost: revoke it and create another.
func (c *Client) CreateClientKey(ctx context.Context, name string, rights ...string) (out ClientKey, err error) {
	return out, c.post(ctx, "/client-keys", clientKeyRequest{Name: name, Rights: rights}, &out)
}

// RevokeClientKey invalidates a client key and ends its sessions.
func (c *Client) RevokeClientKey(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodDelete, "/client-keys/"+segment(name), nil)
}
