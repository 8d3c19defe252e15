package author

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// act is one thing that a handler does.
type act = func(*botnode.Interaction) error

// scene is a handler, and the messages that its interaction must end with.
type scene struct {
	click bool // it handles a button of the message "menu", which is then the first of want
	acts  []act
	want  []string
}

func inTurn(i *botnode.Interaction, acts []act) error {
	for _, f := range acts {
		if err := f(i); err != nil {
			return err
		}
	}
	return nil
}

func deferring(private bool) act {
	return func(i *botnode.Interaction) error { return i.Defer(private) }
}
func replying(s string) act { return func(i *botnode.Interaction) error { return i.Reply(s) } }
func whispering(s string) act {
	return func(i *botnode.Interaction) error { return i.RespondEphemeral(s) }
}
func announcing(s string) act { return func(i *botnode.Interaction) error { return i.Announce(s) } }
func returning(err error) act { return func(*botnode.Interaction) error { return err } }

func editing(s string) act {
	return func(i *botnode.Interaction) error {
		_, err := i.Edit(dgo.MessageUpdate{Content: &s})
		return err
	}
}

func followingUp(s string) act {
	return func(i *botnode.Interaction) error {
		_, err := i.FollowUp(dgo.MessageCreate{Content: s})
		return err
	}
}

func updating(s string) act {
	return func(i *botnode.Interaction) error { return i.UpdateMessage(dgo.MessageUpdate{Content: &s}) }
}

// sceneBot has a command and a button for each scene. run plays it.
func sceneBot(scenes map[string]scene, run func(i *botnode.Interaction, name string) error) *botnode.Bot {
	b := botnode.New()
	for name, s := range scenes {
		play := func(i *botnode.Interaction) error { return run(i, name) }
		b.Component(name, play)
		if s.click {
			play = func(i *botnode.Interaction) error {
				return i.Respond(botnode.Text("menu").AddActionRow(dgo.NewPrimaryButton("Do", name)))
			}
		}
		untyped.Slash(b, dgo.SlashCommandCreate{Name: name, Description: "Plays"}, play)
	}
	return b
}

// played are the interactions of a scene: its command, and then its click if it has one.
type played []*botnodetest.Sent

func playAll(tb *botnodetest.Cluster, scenes map[string]scene) map[string]played {
	all := make(map[string]played)
	for name, s := range scenes {
		if s.click {
			all[name] = played{tb.Command(name, nil).Expect("menu")}
		}
	}
	tb.Settle()
	for name, s := range scenes {
		if s.click {
			all[name] = append(all[name], tb.Click(name))
		} else {
			all[name] = played{tb.Command(name, nil)}
		}
	}
	return all
}

// playUntilAnswered returns when each scene has a first answer, which is a deferral if its handler waits.
func playUntilAnswered(tb *botnodetest.Cluster, scenes map[string]scene) map[string]played {
	all := playAll(tb, scenes)
	for _, p := range all {
		p[len(p)-1].Callback()
	}
	return all
}

// left describes the messages of these interactions.
func (p played) left(history []dgo.Message) (all []string) {
	for _, m := range history {
		own := func(s *botnodetest.Sent) bool { return uint64(s.DiscordID()) == uint64(m.InteractionMetadata.ID) }
		if m.InteractionMetadata == nil || !slices.ContainsFunc(p, own) {
			continue
		}
		text, _, _ := strings.Cut(m.Content, " Error ID")
		for _, file := range m.Attachments {
			text += " " + file.Filename
		}
		if m.Flags.Has(dgo.MessageFlagLoading) {
			text += "thinking"
		}
		if m.Flags.Has(dgo.MessageFlagEphemeral) {
			text += " (private)"
		}
		all = append(all, text)
	}
	return all
}

func answerScenes() map[string]scene {
	file := func() dgo.MessageCreate { return botnode.Text("a").AddFile("a.txt", "", strings.NewReader("tea")) }
	var (
		deferUpdate  = (*botnode.Interaction).DeferUpdate
		respondFile  = func(i *botnode.Interaction) error { return i.Respond(file()) }
		announceFile = func(i *botnode.Interaction) error { return i.AnnounceMessage(file()) }
		updateFile   = func(i *botnode.Interaction) error {
			return i.UpdateMessage(dgo.MessageUpdate{Files: file().Files})
		}
		announceUpdate = func(i *botnode.Interaction) error {
			return i.AnnounceUpdate(dgo.MessageUpdate{Content: new("u")})
		}
		announceSecret = func(i *botnode.Interaction) error {
			return i.AnnounceMessage(botnode.Text("s").WithEphemeral(true))
		}
		followUpSecret = func(i *botnode.Interaction) error {
			_, err := i.FollowUp(botnode.Text("s").WithEphemeral(true))
			return err
		}
	)
	public, private := deferring(false), deferring(true)
	a, b, secret, update := replying("a"), replying("b"), whispering("s"), updating("u")
	command := func(want string, acts ...act) scene { return scene{false, acts, strings.Split(want, ", ")} }
	click := func(want string, acts ...act) scene { return scene{true, acts, strings.Split(want, ", ")} }
	return map[string]scene{
		"reply":                   command("a", a),
		"secret":                  command("s (private)", secret),
		"three":                   command("a, s (private), b", a, secret, b),
		"defer-reply":             command("a, b", public, a, b),
		"defer-privately-reply":   command("a (private), b (private)", private, a, b),
		"defer-secret":            command("s (private), a", public, secret, a),
		"defer-secret-edit":       command("e (private)", public, secret, editing("e")),
		"defer-secret-follow-up":  command("s (private)", public, followUpSecret),
		"defer-follow-up":         command("f (private), g", private, followingUp("f"), followingUp("g")),
		"secret-defer-reply":      command("s (private), a", public, secret, public, a),
		"defer-twice":             command("e (private)", public, private, editing("d"), editing("e")),
		"defer-edit-reply":        command("e, a", public, editing("e"), a),
		"reply-defer-reply":       command("a, b", a, public, b),
		"reply-edit":              command("e", a, editing("e")),
		"file":                    command("a a.txt", respondFile),
		"defer-file":              command("a a.txt", public, respondFile),
		"announce":                command("a", announcing("a")),
		"announce-secret":         command("s (private)", announceSecret),
		"defer-announce-secret":   command("s (private)", public, announceSecret),
		"announce-files":          command("a a.txt, a a.txt", public, announceFile, announceFile),
		"defer-reply-announce":    command("a, b", public, a, announcing("b")),
		"click-reply":             click("menu, a", a),
		"click-defer-edit":        click("menu, e (private)", private, editing("e")),
		"click-defer-announce":    click("menu, a (private)", private, announcing("a")),
		"update":                  click("u", update),
		"update-file":             click("menu a.txt", updateFile),
		"update-secret":           click("u, s (private)", update, secret),
		"accept-update":           click("u", deferUpdate, update),
		"accept-edit":             click("e", deferUpdate, editing("e")),
		"accept-secret-update":    click("u, s (private)", deferUpdate, secret, update),
		"defer-update":            click("u", public, update),
		"defer-update-reply":      click("u, a (private)", private, update, a),
		"reply-update":            click("u, a", a, update),
		"announce-update":         click("u, a", announceUpdate, announcing("a")),
		"announce-then-update":    click("u, a", announcing("a"), announceUpdate),
		"defer-announce-update":   click("u, a (private)", private, announceUpdate, announcing("a")),
		"user-error":              command("no (private)", announcing("a"), returning(botnode.UserError("no"))),
		"defer-user-error":        command("no (private)", public, returning(botnode.UserError("no"))),
		"reply-user-error":        command("a, no (private)", a, returning(botnode.UserError("no"))),
		"edit-user-error":         command("e, no (private)", public, editing("e"), returning(botnode.UserError("no"))),
		"click-accept-user-error": click("menu, no (private)", deferUpdate, returning(botnode.UserError("no"))),
	}
}

func checkScenes(t *testing.T, tb *botnodetest.Cluster, scenes map[string]scene, all map[string]played) {
	t.Helper()
	messages := history(t, tb)
	for name, s := range scenes {
		if got := all[name].left(messages); !slices.Equal(got, s.want) {
			t.Errorf("%s: %q, want %q", name, got, s.want)
		}
	}
}

// TestAnAnswerIsAnAnswer: what the user is left with depends neither on the handler's speed nor on its repeats.
func TestAnAnswerIsAnAnswer(t *testing.T) {
	for name, c := range map[string]struct{ slow, repeated, auto bool }{
		"at once":            {},
		"repeated":           {repeated: true},
		"slow":               {slow: true},
		"slow and repeated":  {slow: true, repeated: true},
		"deferred by itself": {slow: true, repeated: true, auto: true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			scenes, deferred := answerScenes(), make(chan struct{})
			release := sync.OnceFunc(func() { close(deferred) })
			tb := simbot.Start(t, func() *botnode.Bot {
				b := sceneBot(scenes, func(i *botnode.Interaction, name string) error {
					if c.slow {
						<-deferred
					}
					err := inTurn(i, scenes[name].acts)
					if c.repeated && i.Attempt() == 1 {
						return errors.New("once more")
					}
					return err
				})
				if c.auto {
					b.SetOptions(botnode.InteractionsHandler, botnode.AutoDefer(false))
				}
				return b
			})
			defer release()
			all := playUntilAnswered(tb, scenes)
			release()
			checkScenes(t, tb, scenes, all)
		})
	}
}

// TestAnAnswerIsAnAnswerAfterAKill kills the node when each handler has given all its answers.
func TestAnAnswerIsAnAnswerAfterAKill(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		scenes, killed := answerScenes(), make(chan struct{})
		var through sync.Map
		tb := simbot.Start(t, func() *botnode.Bot {
			return sceneBot(scenes, func(i *botnode.Interaction, name string) error {
				err := inTurn(i, scenes[name].acts)
				through.Store(name, true)
				select {
				case <-killed:
					return err
				case <-i.Done():
					return i.Err()
				}
			})
		}, botnodetest.Nodes(3))
		all := playAll(tb, scenes)
		for name := range scenes {
			tb.Wait(name+" has answered", func() bool {
				_, ok := through.Load(name)
				return ok
			})
		}
		tb.Kill(tb.Owner(0))
		close(killed)
		checkScenes(t, tb, scenes, all)
	})
}

// The first answer is sent anew, as a follow-up, and that doesn't make the handler's own follow-up a new one.
func TestRepeatAfterADeletedAnswerFollowsUpOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		deleteOnce := func(i *botnode.Interaction) error {
			api, err := i.REST()
			if err != nil || i.Attempt() > 1 {
				return err
			}
			return errors.Join(api.DeleteInteractionResponse(i.ApplicationID(), i.Token()), errors.New("once more"))
		}
		acts := []act{replying("a"), followingUp("f"), deleteOnce}
		scenes := map[string]scene{"do": {false, acts, []string{"f", "a"}}}
		tb := startScenes(t, scenes, func(b *botnode.Bot) { b.OnError(nil) })
		checkScenes(t, tb, scenes, playAll(tb, scenes))
	})
}

func TestAutoDeferKeepsItsAnswersPrivateAndGivesTime(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		deferred := make(chan struct{})
		release := sync.OnceFunc(func() { close(deferred) })
		slow := func(i *botnode.Interaction) error {
			<-deferred
			return pause.Until(i, func() bool {
				end, _ := i.Deadline()
				return time.Until(end) > 10*time.Minute
			})
		}
		private := []string{"a (private)"}
		scenes := map[string]scene{
			"quick":         {false, []act{replying("a")}, private},
			"quick-edit":    {false, []act{editing("a")}, private},
			"announce":      {false, []act{announcing("a")}, private},
			"slow":          {false, []act{slow, replying("a")}, private},
			"slow-announce": {false, []act{slow, announcing("a")}, private},
			"slow-click":    {true, []act{slow, replying("a")}, []string{"menu (private)", "a (private)"}},
			"slow-update":   {true, []act{replying("a"), updating("u")}, []string{"u (private)", "a (private)"}},
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			b := sceneBot(scenes, func(i *botnode.Interaction, name string) error {
				return inTurn(i, scenes[name].acts)
			})
			b.SetOptions(botnode.InteractionsHandler, botnode.AutoDefer(true))
			return b
		})
		defer release()
		all := playUntilAnswered(tb, scenes)
		release()
		checkScenes(t, tb, scenes, all)
	})
}

func TestMessagesOfAllKindsAreSentAndAnnounced(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		card := func(title string) dgo.MessageCreate {
			return botnode.Embed(dgo.Embed{Title: title}).AddFile("card.txt", "A card", strings.NewReader("ace"))
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			b := doBot(func(i *botnode.Interaction) error {
				if i.Component() != nil {
					return i.AnnounceUpdate(dgo.NewMessageUpdate().WithContent("done").ClearComponents())
				}
				user, channel := i.User().ID, i.Channel().ID()
				if err := i.SendDM(user, card("sent")); botnode.Refused(err) {
					return errors.Join(i.AnnounceDM(user, card("refused")),
						i.Announcef("%s takes none", i.User().Username))
				}
				return errors.Join(i.SendMessage(channel, card("sent")), i.AnnounceIn(channel, card("announced")),
					i.AnnounceDM(user, card("announced")), i.Replyf("%d%%", 100))
			})()
			b.OnRefused(func(c *botnode.Context, r botnode.Refusal) error {
				return c.Announcef("%s for %s", r.Message.Embeds[0].Title, r.User)
			})
			return b
		})
		ada, bob := tb.Member(0), tb.Member(0)
		sent := ada.Command("do", nil).Expect("100%")
		for _, title := range []string{"sent", "announced"} {
			sent.To(ada).ExpectContains(title).Embed(title).File("card.txt", "ace")
			sent.In(ada.Channel).ExpectContains(title).Embed(title).File("card.txt", "ace")
		}
		ada.Command("menu", nil).Expect("menu")
		ada.Click("do").Expect("done").Edited().Components()

		bob.CloseDMs()
		sent = bob.Command("do", nil)
		if letters := tb.DeadLetters(); len(letters) != 1 || !strings.Contains(letters[0], "[refused]") ||
			!strings.Contains(letters[0], "direct message to user "+bob.ID.String()) {
			t.Errorf("letters: %q", letters)
		}
		sent.Expect(bob.Name + " takes none").In(bob.Channel).Expect("refused for " + bob.ID.String())
	})
}

// endless is a file that must not be read to its end.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestAnnouncedFilesHaveALimit(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		sized := func(n int) dgo.MessageCreate {
			return dgo.MessageCreate{}.AddFile("big.txt", "", strings.NewReader(strings.Repeat("x", n)))
		}
		tb := simbot.Start(t, doBot(func(i *botnode.Interaction) error {
			err := i.AnnounceMessage(sized(128 << 10))
			for _, m := range []dgo.MessageCreate{sized(1), dgo.MessageCreate{}.AddFile("endless", "", endless{})} {
				if refused := i.AnnounceMessage(m); !errors.Is(refused, botnode.ErrInvalidMessage) {
					t.Errorf("a further file: %v", refused)
				}
			}
			return err
		}))
		if files := tb.Command("do", nil).Message().Attachments; len(files) != 1 || files[0].Size != 128<<10 {
			t.Errorf("files: %+v", files)
		}
	})
}
