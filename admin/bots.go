package admin

import (
	"context"
	"fmt"
	"net/http"
)

// Bots changes which bots the cluster has.
type Bots interface {
	// AddBot creates a bot of this node's settings, also if one of that name was removed. It does
	// nothing if the cluster has the bot.
	AddBot(ctx context.Context, bot string) error
	// RemoveBot removes a bot with all its data. It does nothing if the bot is removed already.
	RemoveBot(ctx context.Context, bot string) error
}

type addBotRequest struct {
	Name string `json:"name"`
}

// botRoutes add and remove bots.
type botRoutes struct{ Bots }

func (r botRoutes) add(q *request) error {
	var b addBotRequest
	if err := q.body(&b); err != nil {
		return err
	}
	if b.Name == "" {
		return fmt.Errorf(`%w: the body must name a bot: {"name":"NAME"}`, ErrBadRequest)
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.AddBot(ctx, b.Name))
}

func (r botRoutes) remove(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.RemoveBot(ctx, q.PathValue("name")))
}

// AddBot starts a removed bot anew, as the node's settings describe it.
func (c *Client) AddBot(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodPost, "/bots", addBotRequest{name})
}

// RemoveBot removes a bot with all its data. Only a backup brings that back.
func (c *Client) RemoveBot(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodDelete, "/bots/"+segment(name), nil)
}
