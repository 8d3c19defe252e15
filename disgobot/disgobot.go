package disgobot

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/disgoorg/disgo"
	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/bot/handlers"
	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord"
	limits "github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/restclient"
	"github.com/botnode/botnode/shard"
)

// ErrNoGateway is returned by New if the options configure neither a gateway nor a shard manager.
var ErrNoGateway = errors.New("disgobot: the client has no gateway: pass bot.WithDefaultGateway, " +
	"bot.WithGatewayConfigOpts or bot.WithShardManagerConfigOpts")

// handlerPrefix prefixes the names of the handlers that feed a client, one per event type.
const handlerPrefix = "disgo/"

// adapter feeds a client from a bot's journal.
type adapter struct {
	b        *botnode.Bot
	client   *bot.Client
	handlers map[gateway.EventType]bot.GatewayEventHandler
	restOpts []rest.ConfigOpt // for each REST client
}

// New builds a client as disgo.New does, and makes b run it. b gets a handler, named "disgo/...", for every event that
// disgo knows and the intents allow. b may also have handlers of its own.
//
// The intents come from the gateway's options, and are GUILDS if those name none. A client with a shard manager uses
// b.Intents. The cluster's configuration decides the shards and their number, whatever the options say. Caches and a
// gateway in the options are replaced.
//
// The REST options apply, except for the API's address and the rate limiter, which are the node's. The options in
// bot.WithRestClientConfigOpts are added to b.RESTOptions. Without rest.WithDefaultAllowedMentions, b.AllowedMentions
// decides who is pinged. Its default is to ping only users, whereas disgo alone pings everyone who is mentioned. A
// client that is given with bot.WithRest or bot.WithRestClient is replaced, with a warning.
//
// token is the token that the node uses. It may be empty for commands that only talk to a node; the client's
// ApplicationID is then 0. Until b's node has started, the client's REST calls go to Discord directly.
func New(b *botnode.Bot, token string, opts ...bot.ConfigOpt) (*bot.Client, error) {
	config, err := readRESTConfig(opts)
	if err != nil {
		return nil, err
	}
	a := &adapter{b: b, handlers: handlers.GetGatewayHandlers()}
	a.restOpts = append([]rest.ConfigOpt{restclient.MentionsUnset()}, config.RestConfigOpts...)
	if token == "" {
		token = noToken
	}
	// This first client only supplies the REST client that the options describe.
	plain, err := offlineClient(b, token, opts)
	if err != nil {
		return nil, err
	}
	api := rest.New(&outsideClient{Client: plain.Rest, b: b}, a.restOpts...)
	opts = append(slices.Clone(opts), bot.WithRest(noGateway{api}), bot.WithCaches(newCaches(b.Cache(), nil)))
	client, err := disgo.New(token, opts...)
	if err != nil {
		return nil, err
	}
	client.EventManager = newListeners(client.EventManager, func() (bot.EventManager, error) {
		more, err := offlineClient(b, token, opts)
		if err != nil {
			return nil, err
		}
		return more.EventManager, nil
	})
	a.client = client
	client.Rest = api
	switch {
	case client.Gateway != nil:
		b.Intents = discord.Intents(client.Gateway.Intents())
		if b.Intents == 0 {
			b.Intents = discord.IntentGuilds // the replicated caches need it
		}
		client.Gateway = newGateway(b, allShards, client.Gateway.Presence())
	case client.ShardManager != nil:
		client.ShardManager = &shardManager{b: b}
	default:
		return nil, ErrNoGateway
	}
	config.warnReplaced(client)
	logger := restclient.Options{rest.WithLogger(client.Logger)}
	b.RESTOptions = slices.Concat(logger, b.RESTOptions, config.RestClientConfigOpts)
	for t := range a.handlers {
		if a.wanted(t) {
			botnode.OnRaw(b, handlerPrefix+string(t), string(t), a.handle, botnode.Upcoming())
		}
	}
	return client, nil
}

// offlineClient builds a disgo client. Because it is given a gateway, disgo makes no network request.
func offlineClient(b *botnode.Bot, token string, opts []bot.ConfigOpt) (*bot.Client, error) {
	offline := []bot.ConfigOpt{
		bot.WithGateway(newGateway(b, allShards, nil)), bot.WithShardManager(&shardManager{b: b}),
	}
	return disgo.New(token, slices.Concat(opts, offline)...)
}

// noToken is a placeholder token with application id 0, for commands that only talk to a node. No
// node starts without a real token.
const noToken = "MA"

// noGateway returns the gateway's URL without asking Discord. The client never connects to it, and
// a node must be able to start while Discord is unreachable.
type noGateway struct{ rest.Rest }

// GetGateway implements rest.Rest.
func (noGateway) GetGateway(...rest.RequestOpt) (*dgo.Gateway, error) {
	return &dgo.Gateway{URL: gateway.URL}, nil
}

// GetGatewayBot implements rest.Rest.
func (noGateway) GetGatewayBot(...rest.RequestOpt) (*dgo.GatewayBot, error) {
	return &dgo.GatewayBot{
		URL: gateway.URL, Shards: 1, SessionStartLimit: dgo.SessionStartLimit{MaxConcurrency: 1},
	}, nil
}

// wanted reports whether to register a handler for an event type. It excludes events that only a
// connection sees, and high-volume events that the intents don't ask for.
func (a *adapter) wanted(t gateway.EventType) bool {
	switch t {
	case gateway.EventTypeRaw, gateway.EventTypeHeartbeatAck, gateway.EventTypeResumed:
		return false
	case gateway.EventTypePresenceUpdate:
		return a.b.Intents.Has(discord.IntentGuildPresences)
	case gateway.EventTypeTypingStart:
		return a.b.Intents&(discord.IntentGuildMessageTyping|discord.IntentDirectMessageTyping) != 0
	}
	return strings.ToUpper(string(t)) == string(t) // disgo's internal events aren't upper case
}

// handle passes one event to disgo's handlers, which call the listeners, with a copy of the client
// that is bound to the event.
func (a *adapter) handle(c *botnode.Context) error {
	t := gateway.EventType(c.Event())
	data, err := c.Decode()
	if err != nil {
		return err
	}
	if _, unknown := data.(gateway.EventUnknown); unknown {
		return nil // a later disgo may list a type that it doesn't decode
	}
	api, err := c.REST()
	if err != nil {
		return err
	}
	run := &runClient{Client: api, after: a.client.Rest}
	client := *a.client
	client.Rest = rest.New(run, a.restOpts...)
	client.Caches = newCaches(c.Cache(), newOverlay(c, data))
	index, _ := c.Shard()
	sequence := int(c.Position()) //nolint:gosec // positions are far below 2^63
	a.handlers[t].HandleGatewayEvent(&client, sequence, index, data)
	run.finished.Store(true)
	if err := c.Err(); err != nil {
		return context.Cause(c)
	}
	if refused := run.refused.Load(); refused != nil {
		return *refused
	}
	return nil
}

// runClient sends requests as part of an event's run. Once the run is over it sends them outside any run, because
// goroutines that a listener started may still run.
type runClient struct {
	rest.Client
	after    rest.Client
	finished atomic.Bool
	refused  atomic.Pointer[error] // error of the first refused request; a later run sends it again
}

// Do implements rest.Client.
func (t *runClient) Do(endpoint *rest.CompiledEndpoint, body, into any, opts ...rest.RequestOpt) error {
	if t.finished.Load() {
		return t.after.Do(endpoint, body, into, opts...)
	}
	err := t.Client.Do(endpoint, body, into, opts...)
	if errors.Is(err, shard.ErrNotFresh) || errors.Is(err, shard.ErrNotRunner) {
		t.refused.CompareAndSwap(nil, &err)
	}
	return err
}

// outsideClient sends requests that belong to no event: through the node once it has started, and
// through the original client before that.
type outsideClient struct {
	rest.Client
	b *botnode.Bot
}

// Do implements rest.Client.
func (o *outsideClient) Do(endpoint *rest.CompiledEndpoint, body, into any, opts ...rest.RequestOpt) error {
	api, err := o.b.REST()
	if err != nil {
		now := *endpoint
		if now.URL, err = limits.CheckPath(endpoint.Endpoint.Route, endpoint.URL); err != nil {
			return err
		}
		return o.Client.Do(&now, body, into, opts...)
	}
	return api.Do(endpoint, body, into, opts...)
}
