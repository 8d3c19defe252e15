// Package botnode runs a Discord bot on a cluster of nodes, so that the bot keeps answering when a machine dies.
//
// The same binary runs on every node. The nodes share the bot's gateway sessions, its events, a key-value store and
// the caches through Raft, and need no database or broker. If a node dies, another node resumes its sessions, and runs
// the handlers that had not finished. A cluster may also be a single node.
//
// Events and messages have the types of the library disgo. In the examples below, gateway is
// github.com/disgoorg/disgo/gateway.
//
// # A first bot
//
// A program creates a [Bot], registers its handlers, and calls [Bot.Main]:
//
//	func newBot() *botnode.Bot {
//		bot := botnode.New()
//		botnode.Slash(bot, "hello", "Be greeted", func(i *botnode.Interaction, _ struct{}) error {
//			return i.Replyf("hello, %s", i.User().Username)
//		})
//		return bot
//	}
//
//	func main() { newBot().Main() }
//
// Main gives the program botnode's command line. "go run . dev" lets you try the bot against a simulated Discord.
// "go run . start --bootstrap" starts a new cluster, and connects to Discord with the token in BOTNODE_TOKEN.
//
// # Handling events
//
// [On] registers a handler for gateway events. The type of the function's second parameter selects the event. Each
// handler has a name, under which the cluster records which events the handler has finished.
//
//	botnode.On(bot, "ping", func(c *botnode.Context, e gateway.EventMessageCreate) error {
//		if e.Author.Bot || e.Content != "!ping" {
//			return nil
//		}
//		return c.Reply("pong")
//	})
//
// A handler that returns an error is retried. After its last attempt, the event is set aside as a dead letter, which
// an operator can retry or drop. [Retries], [Timeout] and [InOrder] are options of a handler. [Context.REST] returns
// a client for all of Discord's API.
//
// # Slash commands
//
// [Slash] defines a command and registers its function. The fields of a struct are the command's options, and botnode
// sends the definition to Discord. To refuse a user, return a [UserError], whose text only that user sees.
//
//	type rollOptions struct {
//		Sides int `desc:"How many sides the die has" min:"2" max:"100" default:"6"`
//	}
//
//	botnode.Slash(bot, "roll", "Roll a die", func(i *botnode.Interaction, o rollOptions) error {
//		return i.Replyf("You rolled %d.", 1+i.Rand().IntN(o.Sides))
//	})
//
// [Bot.Group] makes a command with subcommands. [Bot.Component] and [Bot.Modal] handle buttons, menus and forms.
// [Requires] and [Check] say who may run a command.
//
// # Storing data
//
// [Context.KV] returns the bot's replicated key-value store. A handler's writes commit together when it returns nil,
// and take effect exactly once. If another handler has meanwhile changed a key that it read, the handler runs again.
//
//	botnode.Slash(bot, "count", "Count up", func(i *botnode.Interaction, _ struct{}) error {
//		n, err := i.KV().Increment("count", 1)
//		if err != nil {
//			return err
//		}
//		return i.Announcef("The count is %d.", n)
//	})
//
// Reply sends a message at once. Announce sends it only after the handler's writes have committed, so use Announce for
// a message that reports what is stored. [Get], [Put] and [Update] store values as JSON, and a [Ranking] is a
// leaderboard. Outside of handlers, use [Bot.Store].
//
// # Slow and paid calls
//
// Because a handler may run again, put a call that is slow or costs money into a [Step]. The cluster stores the step's
// result, and a later run gets that result without a second call. If a node dies during the call, the call is repeated
// with the same key, which the service can use to recognize the repeat.
//
//	url, err := botnode.Step(c, "draw", func(ctx context.Context, key string) (string, error) {
//		return painter.Draw(ctx, prompt, key)
//	})
//
// [Stream] is a step that writes a text, such as the answer of a language model. The user sees the message grow.
//
//	text, err := botnode.Stream(c, "answer", func(ctx context.Context, key string, w io.Writer) error {
//		return model.Complete(ctx, question, w)
//	})
//
// # Cooldowns
//
// The option [Cooldown] limits how often a command is used, and [MaxConcurrent] how many uses run at a time. Both hold
// across all nodes and over restarts. A handler of messages calls [UseCooldown] instead.
//
//	botnode.Slash(bot, "daily", "Get your daily coins", daily, botnode.Cooldown(1, 24*time.Hour, botnode.PerUser))
//
// # Timers and schedules
//
// [NewTimer] registers a function that runs later. A timer is kept in the store, so it survives restarts, and fires
// even if the node that set it has died.
//
//	reminder := botnode.NewTimer(bot, "reminder", func(c *botnode.Context, text string) error {
//		return c.Reply(text) // in the channel where the timer was set
//	})
//	botnode.Slash(bot, "tea", "Time the tea", func(i *botnode.Interaction, _ struct{}) error {
//		if err := reminder.After(i, 3*time.Minute, "The tea is ready."); err != nil {
//			return err
//		}
//		return i.Announce("I'll tell you in three minutes.")
//	})
//
// [Bot.Every] and [Bot.Cron] run a function on a schedule, once for the whole cluster. [Context.Ask] asks a user a
// question, and a function of [OnAnswer] gets the answer.
//
// # Reading the cache
//
// [Context.Cache] reads the guilds, channels, roles and members that Discord has sent, without a request. Every node
// has the same [Cache], so it is already filled on a node that takes over. Messages and presences are cached only if
// [Bot.Caches] lists them.
//
//	guild, err := c.Cache().Guild(c.Origin().Guild)
//
// # Testing
//
// Package [github.com/botnode/botnode/botnodetest] runs the bot on a whole cluster inside a unit test, with a simulated
// Discord. A test can act as a user, advance the clock, and kill nodes.
//
//	func TestCountSurvivesAFailover(t *testing.T) {
//		tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
//		tb.Command("count", nil).Expect("The count is 1.")
//		tb.KillLeader()
//		tb.Command("count", nil).Expect("The count is 2.")
//	}
//
// # What is guaranteed
//
// As long as a majority of the nodes is up, handlers can rely on the following:
//
//   - An event reaches handlers only after a majority of the nodes has stored it.
//   - A handler runs at least once for each event. It runs again only after a node failure, an error or a conflict.
//   - A handler's writes to the store take effect exactly once.
//   - A message that a handler sends to a channel appears once, however often the handler runs. So do the channels,
//     roles and follow-ups that it creates, unless the node dies during that request, or Discord's response is lost.
//   - The messages of one channel are handled in order, but no message waits longer than a second for another. [Order]
//     has stricter orders.
//
// Events can be lost if Discord refuses to resume a session, for example after a long outage. The cluster's status
// then shows a gap. docs/guarantees.md in the repository has all guarantees and their limits.
package botnode
