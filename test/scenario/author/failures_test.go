package author

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"go.uber.org/zap"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const wentWrong = "Something went wrong. (private)"

var errDatabase = errors.New("the database at db.internal is down")

// startScenes starts a bot that plays scenes. set may change it.
func startScenes(t *testing.T, scenes map[string]scene, set func(*botnode.Bot)) *botnodetest.Cluster {
	t.Helper()
	return simbot.Start(t, func() *botnode.Bot {
		b := sceneBot(scenes, func(i *botnode.Interaction, name string) error { return inTurn(i, scenes[name].acts) })
		set(b)
		return b
	})
}

func TestFailedCommandTellsItsUserOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var (
			fail     = returning(errDatabase)
			panics   = func(*botnode.Interaction) error { panic(errDatabase) }
			refused  = func(i *botnode.Interaction) error { return i.SendMessage(1, botnode.Text("to no channel")) }
			modal    = func(i *botnode.Interaction) error { return i.Modal(dgo.ModalCreate{CustomID: "m", Title: "M"}) }
			accept   = (*botnode.Interaction).DeferUpdate
			both     = returning(errors.Join(botnode.UserError("no"), errDatabase))
			told     = []string{wentWrong}
			declined = []string{"Discord didn't let the bot do that. It may lack a permission. (private)"}
		)
		scenes := map[string]scene{
			"error":            {false, []act{announcing("a"), fail}, told},
			"final":            {false, []act{returning(botnode.Final(errDatabase))}, told},
			"panic":            {false, []act{panics}, told},
			"refusal":          {false, []act{refused}, declined},
			"joined":           {false, []act{both}, told},
			"deferred":         {false, []act{deferring(false), fail}, told},
			"deferred-private": {false, []act{deferring(true), fail}, told},
			"late-modal":       {false, []act{deferring(false), modal}, told},
			"replied":          {false, []act{replying("a"), fail}, []string{"a", wentWrong}},
			"whispered":        {false, []act{whispering("s"), fail}, []string{"s (private)", wentWrong}},
			"edited":           {false, []act{deferring(false), editing("e"), fail}, []string{"e", wentWrong}},
			"click":            {true, []act{fail}, []string{"menu", wentWrong}},
			"accepted":         {true, []act{accept, fail}, []string{"menu", wentWrong}},
			"updated":          {true, []act{updating("u"), fail}, []string{"u", wentWrong}},
		}
		tb := startScenes(t, scenes, func(*botnode.Bot) {})
		checkScenes(t, tb, scenes, playAll(tb, scenes))
		for _, text := range tb.Messages() {
			if strings.Contains(text, "db.internal") {
				t.Errorf("a user reads %q", text)
			}
		}
	})
}

func TestTimedOutCommandTellsItsUser(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ends := func(i *botnode.Interaction) error {
			<-i.Done()
			return i.Err()
		}
		hangs := func(*botnode.Interaction) error {
			<-t.Context().Done()
			return nil
		}
		scenes := map[string]scene{
			"ends":  {false, []act{ends}, []string{wentWrong}},
			"hangs": {false, []act{hangs}, []string{wentWrong}},
		}
		tb := startScenes(t, scenes, func(b *botnode.Bot) {
			b.SetOptions(botnode.InteractionsHandler, botnode.Timeout(50*time.Millisecond), botnode.Retries(0, 0))
		})
		checkScenes(t, tb, scenes, playAll(tb, scenes))
	})
}

// TestRetriesGoOnBehindADeferral: the handlers fail until their interactions are deferred.
func TestRetriesGoOnBehindADeferral(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var deferred atomic.Bool
		down := func(*botnode.Interaction) error {
			if !deferred.Load() {
				return errDatabase
			}
			return nil
		}
		editByREST := func(i *botnode.Interaction) error {
			api, err := i.REST()
			if err == nil {
				_, err = api.UpdateInteractionResponse(i.ApplicationID(), i.Token(),
					dgo.MessageUpdate{Content: new("s")})
			}
			return err
		}
		scenes := map[string]scene{
			"fails":    {false, []act{down, returning(botnode.Final(errDatabase))}, []string{wentWrong}},
			"recovers": {false, []act{down, replying("a")}, []string{"a"}},
			"silent":   {false, []act{down}, nil},
			"by-rest":  {true, []act{down, deferring(true), editByREST}, []string{"menu", "s (private)"}},
			"updates":  {true, []act{down, updating("u")}, []string{"u"}},
		}
		tb := startScenes(t, scenes, func(b *botnode.Bot) {
			b.SetOptions(botnode.InteractionsHandler, botnode.Retries(1000, 2*time.Millisecond))
		})
		all := playUntilAnswered(tb, scenes)
		deferred.Store(true)
		checkScenes(t, tb, scenes, all)
	})
}

func TestMisplacedAnswersNameTheirCause(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		scenes := map[string]scene{
			"update": {false, []act{updating("u")}, []string{"no message to update (private)"}},
			"edit": {
				false, []act{announcing("a"), editing("e")},
				[]string{"there is no response to edit or follow up yet (private)"},
			},
		}
		tb := startScenes(t, scenes, func(b *botnode.Bot) {
			b.OnError(func(_ *botnode.Interaction, err error) error {
				_, cause, _ := strings.Cut(err.Error(), "botnode: ")
				cause, _, _ = strings.Cut(cause, ":")
				return botnode.UserError("%s", cause)
			})
		})
		checkScenes(t, tb, scenes, playAll(tb, scenes))
	})
}

func TestOnErrorDecidesWhatIsShown(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fail := returning(botnode.Final(fmt.Errorf("saving: %w", errDatabase)))
		scenes := map[string]scene{
			"own-text": {false, []act{deferring(false), fail}, []string{"true (private)"}},
			"usual":    {false, []act{fail}, []string{wentWrong}},
			"panic":    {false, []act{fail}, []string{wentWrong}},
			"silence":  {false, []act{fail}, nil},
			"answer":   {false, []act{replying("a"), fail}, []string{"a", "b (private)", "c (private)"}},
			"follow":   {false, []act{deferring(false), fail}, []string{"f (private)"}},
			"not-told": {false, []act{returning(botnode.UserError("no"))}, []string{"no (private)"}},
		}
		tb := startScenes(t, scenes, func(b *botnode.Bot) {
			b.OnError(func(i *botnode.Interaction, err error) error {
				switch i.Options().CommandName() {
				case "own-text":
					return botnode.UserError("%t", errors.Is(err, errDatabase))
				case "panic":
					panic("worse")
				case "silence":
					return nil
				case "follow":
					return followingUp("f")(i)
				case "answer":
					return errors.Join(i.Reply("b"), i.Announce("c"))
				}
				return err
			})
		})
		checkScenes(t, tb, scenes, playAll(tb, scenes))

		scenes = map[string]scene{"error": {false, []act{fail}, nil}, "user-error": scenes["not-told"]}
		tb = startScenes(t, scenes, func(b *botnode.Bot) { b.OnError(nil) })
		checkScenes(t, tb, scenes, playAll(tb, scenes))
	})
}

// TestErrorIDFindsTheLogLine: the log has each id, although it has one line a minute of the attempts.
func TestErrorIDFindsTheLogLine(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, doBot(returning(botnode.Final(errDatabase))), setup{})
		for count := 1; count <= 3; count++ {
			answer, err := c.interact(sim.Interact{Name: "do"}).Answer(c.ctx)
			must(t, err)
			id := strings.Split(answer.Content, "`")[1]
			lines := c.logs.FilterField(zap.String("error_id", id)).All()
			if len(lines) == 0 || !strings.Contains(fmt.Sprint(lines[0].ContextMap()["error"]), errDatabase.Error()) {
				t.Fatalf("the log has %v for %q", lines, answer.Content)
			}
			wait.Until(t, "the event is a dead letter", func() bool { return len(c.deadLetters()) == count })
			if pos := c.deadLetters()[count-1].Entry.Pos; !strings.HasPrefix(id, fmt.Sprint(pos, "-")) {
				t.Errorf("the id of position %d is %s", pos, id)
			}
		}
	})
}

// TestErrorOutlivesItsNode kills the node after the last attempt, while Discord doesn't take the message.
func TestErrorOutlivesItsNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var ids sync.Map
		scenes := map[string]scene{"do": {want: []string{wentWrong}}}
		tb := simbot.Start(t, func() *botnode.Bot {
			return sceneBot(scenes, func(i *botnode.Interaction, _ string) error {
				ids.Store("Something went wrong. Error ID: `"+i.ErrorID()+"`", true)
				return errors.Join(i.Defer(true), botnode.Final(errDatabase))
			})
		}, botnodetest.Nodes(3))
		lost := sim.Fault{Kind: "rest_error", Bucket: "webhooks.edit", Count: 2, After: true}
		must(t, tb.Discord().Inject(lost))
		all := playAll(tb, scenes)
		tb.Wait("Discord's answer is lost", func() bool { return answered(tb.Discord(), 502) > 0 })
		tb.Kill(tb.Owner(0))
		checkScenes(t, tb, scenes, all)
		for text := range ids.Range {
			if said := tb.Messages(); len(said) != 1 || said[0] != text {
				t.Errorf("said %q, want %q", said, text)
			}
		}
	})
}

func TestUserErrorIsNoFailure(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var failures atomic.Int32
		decline := func(c *botnode.Context, text string) error {
			if err := errors.Join(c.KV().Add("paid", 1), c.KV().DeletePrefix("ke"), c.Announce("paid")); err != nil {
				return err
			}
			return fmt.Errorf("paying: %w", botnode.UserError("%s", text))
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "pay", "Pays", func(i *botnode.Interaction, _ struct{ For *string }) error {
				return decline(i.Context, i.Options().String("for"))
			}, botnode.Complete("for", func(i *botnode.Interaction, _ string) ([]string, error) {
				return nil, decline(i.Context, "no")
			}))
			botnode.On(b, "pay", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				return decline(c, e.Content) // also at its own messages
			})
			b.Every("rent", 24*time.Hour, func(c *botnode.Context) error { return botnode.UserError("no") })
			b.OnError(func(_ *botnode.Interaction, err error) error {
				failures.Add(1)
				return err
			})
			return b
		})
		tb.PutKV("kept", "yes")
		ada, bob := tb.Member(0), tb.Member(0)
		ada.Command("pay", map[string]any{"for": ada.Mention()}).Expect(ada.Mention()).Ephemeral().Pings()
		ada.Command("pay", nil).Expect("That didn't work.")
		ada.Command("pay", map[string]any{"for": strings.Repeat("é", 3000)}).Expect(strings.Repeat("é", 1999) + "…")
		ada.Autocomplete("pay", "for", "te", nil).ExpectChoices()
		ada.Say(bob.Mention()).Expect(bob.Mention()).Public().Pings().ExpectNone()
		tb.Tick("rent").ExpectNone()
		tb.Deny(ada.Channel, dgo.PermissionSendMessages)
		ada.Say("unheard").ExpectNone()
		if said := tb.Messages(); len(said) != 4 || tb.KV("paid") != "" || tb.KV("kept") != "yes" ||
			failures.Load() > 0 {
			t.Errorf("said %.40q; paid %q, kept %q; %d failures", said, tb.KV("paid"), tb.KV("kept"), failures.Load())
		}
	})
}

// TestUserErrorWaitsForWhatItHasRead: /rob takes all coins and then fails, so they were never gone.
func TestUserErrorWaitsForWhatItHasRead(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var taken, read atomic.Bool
		caught := make(chan struct{})
		release := sync.OnceFunc(func() { close(caught) })
		rob := func(i *botnode.Interaction) error {
			err := errors.Join(i.KV().Put("coins", []byte("0")), i.Defer(false))
			taken.Store(true)
			<-caught
			return errors.Join(err, botnode.UserError("caught"))
		}
		buy := func(i *botnode.Interaction) error {
			defer read.Store(true)
			_, err := botnode.Update(i.KV(), "coins", func(n *int) error {
				if *n < 7 {
					return botnode.UserError("You have only %d coins.", *n)
				}
				*n -= 7
				return nil
			})
			return err
		}
		scenes := map[string]scene{
			"rob": {false, []act{rob}, []string{"caught (private)"}},
			"buy": {false, []act{buy, announcing("bought")}, []string{"bought"}},
		}
		tb := startScenes(t, scenes, func(*botnode.Bot) {})
		defer release()
		tb.PutKV("coins", "10")
		all := map[string]played{"rob": {tb.Command("rob", nil)}}
		tb.Wait("the coins are taken", taken.Load)
		all["buy"] = played{tb.Command("buy", nil)}
		tb.Wait("the buyer has looked", read.Load)
		all["buy"][0].Callback()
		release()
		checkScenes(t, tb, scenes, all)
		if coins := tb.KV("coins"); coins != "3" {
			t.Errorf("%s coins are left", coins)
		}
	})
}

func TestErrorsCountCommandsAndNotAttempts(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, payBot(func(i *botnode.Interaction) error {
			if i.Attempt() == 1 {
				return errors.New("the connection was reset")
			}
			return errors.New("the database is down")
		}), setup{})
		const commands = 7
		for range commands {
			c.interact(payments[0])
		}
		c.wantCount("paid", 0)
		c.pass(2 * time.Second) // a node reports once a second
		groups := read(c, (*fsm.Bot).Errors)
		if len(groups) != 2 {
			t.Fatalf("%d groups, want 2", len(groups))
		}
		for _, g := range groups {
			if g.Count != commands {
				t.Errorf("%q is counted %d times for %d commands", g.Text, g.Count, commands)
			}
		}
	})
}
