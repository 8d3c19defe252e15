package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

// DefaultClientRights are the rights of a key that is created without any.
const DefaultClientRights = fsm.RightEvents | fsm.RightREST

// Accounts knows the bots' accounts at Discord.
type Accounts interface {
	// AccountID returns the id of a bot's user: a client key begins with it.
	AccountID(ctx context.Context, bot string) (discord.Snowflake, error)
}

func listClientKeys(q *request) error {
	out := []api.ClientKey{}
	err := q.view(func(b *fsm.Bot) {
		sessions := make(map[string]int)
		for _, cs := range b.ClientSessions() {
			sessions[cs.Key]++
		}
		for _, k := range b.ClientKeys() {
			out = append(out, api.ClientKey{
				Bot: b.Name, Name: k.Name, Rights: strings.Split(k.Rights.String(), ","), CreatedMS: k.At,
				Sessions: sessions[k.Name],
			})
		}
	})
	if err != nil {
		return err
	}
	return q.json(out)
}

// accountRoutes are the routes that need a bot's account at Discord.
type accountRoutes struct{ Accounts }

func (a accountRoutes) createClientKey(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	var b wire.ClientKeyRequest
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
			return errs.WithHint(fmt.Errorf("%w: invalid rights %q", errs.ErrBadRequest, strings.Join(b.Rights, ",")),
				"valid rights: events, rest, read, catchup, defer")
		}
	}
	key, err := a.makeClientKey(q, bot, b.Name, rights)
	if err != nil {
		return err
	}
	return q.json(api.ClientKey{Bot: bot, Name: b.Name, Rights: strings.Split(rights.String(), ","), Key: key})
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
		err = fmt.Errorf("%w: %s", errs.ErrConflict, res.Msg)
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
