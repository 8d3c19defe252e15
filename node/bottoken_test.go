package node_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestSealedBotToken: nodes without a token of their own serve the bot by the
// cluster's, a new one is in use at once, a rotation seals it anew, and it is
// nowhere in clear.
func TestSealedBotToken(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		core, logs := observer.New(zapcore.DebugLevel)
		l, ctx := labtest.New(t, lab.Options{
			TLS:     true,
			Discord: sim.Options{Latency: -1, GlobalLimit: -1, NoRouteLimits: true, Shards: 2, MaxConcurrency: 2},
			Logger:  loggingTo(core),
			Tune: func(id string, o *node.Options) {
				if id != name(0) {
					o.Bots[0].Token = ""
				}
			},
		}, name(0))
		refusals := func() int { return logs.FilterField(zap.String("code", "bot_refused")).Len() }
		first := l.Discord().Token()
		one := l.Node(name(0))
		if s := one.Admin().Tokens.BotToken("default"); s.Sealed || s.Uses != "own" {
			t.Errorf("before there is one: %+v", s)
		}

		// The second waits: it is a member, and counts for nothing until there is a token.
		added := make(chan error, 1)
		go func() { added <- l.Add(ctx, name(1)) }()
		wait.Until(t, "the second says what it waits for", func() bool {
			return logs.FilterField(zap.String("code", "no_bot_token")).Len() > 0
		})
		two := l.Node(name(1))
		if two.Registered() || two.Admin().Tokens.BotToken("default").Uses != "none" {
			t.Error("a node without a token is counted on")
		}
		setToken(ctx, t, one, first)
		must(t, <-added)
		must(t, l.Add(ctx, name(2)))
		must(t, l.WaitSettled(ctx))
		l.Kill(name(0))
		wait.For(t, "the others serve the bot", l.Settled)

		// Discord gives the bot another token: the old one is refused, and the new one heals it.
		account, _, _ := strings.Cut(first, ".")
		second := account + ".second-token.of-the-bot"
		sessions := len(l.Discord().Ledger().Sessions())
		l.Discord().ReplaceToken(second)
		wait.Until(t, "Discord refuses the bot", func() bool { return refusals() >= 2 })
		if err := two.Admin().Tokens.SetBotToken(ctx, "default", "abc 123"); !errors.Is(err, errs.ErrBadRequest) ||
			strings.Contains(err.Error(), "123") {
			t.Errorf("no token: %v", err)
		}
		if err := two.Admin().Tokens.SetBotToken(ctx, "default", "MTIz.token.of-another-bot"); !errors.Is(err,
			errs.ErrRefused) {
			t.Errorf("the token of another account: %v", err)
		}
		setToken(ctx, t, two, second)
		wait.For(t, "the bot is back", l.Settled)
		if n := len(l.Discord().Ledger().Sessions()); n != sessions {
			t.Errorf("%d sessions, %d before: they were to be resumed", n, sessions)
		}

		// A new one that is set before Discord refuses the old one is tried without a word.
		third := account + ".third-token.of-the-bot"
		refused := refusals()
		setToken(ctx, t, two, third)
		wait.Until(t, "every node has it", func() bool {
			return l.Node(name(1)).Admin().Tokens.BotToken("default").Revision == 3 &&
				l.Node(name(2)).Admin().Tokens.BotToken("default").Revision == 3
		})
		resumes := len(l.Discord().Ledger().Resumes())
		l.Discord().ReplaceToken(third)
		wait.Until(t, "the shards resume with it", func() bool {
			return len(l.Discord().Ledger().Resumes()) >= resumes+2 && l.Settled() == nil
		})
		if n := refusals(); n != refused {
			t.Errorf("%d refusals, though there was another token to try", n-refused)
		}

		// A rotation seals it anew. It waits for the node that is down, whose own token is the old one.
		must(t, l.Restart(ctx, name(0)))
		one = l.Node(name(0))
		wait.Until(t, "the first says that its own token is another", func() bool {
			return one.Admin().Tokens.BotToken("default").Differs &&
				logs.FilterField(zap.String("code", "bot_token_differs")).Len() > 0
		})
		must(t, two.Keys().RotateTLS(ctx))
		for _, id := range l.Living() {
			wait.Until(t, "the token is sealed anew at "+id, func() bool {
				s := l.Node(id).Admin().Tokens.BotToken("default")
				return labtest.Rotated(l.Node(id), 2)() && s.Epoch == 2 && s.Uses == "sealed"
			})
		}
		var snap bytes.Buffer
		must(t, two.Admin().Backups.SaveSnapshot(ctx, &snap))
		shown := snap.String()
		for _, e := range logs.All() {
			shown += fmt.Sprint(e.Message, e.ContextMap())
		}
		for _, token := range []string{first, second, third} {
			for _, form := range []string{token, base64.StdEncoding.EncodeToString([]byte(token))} {
				if strings.Contains(shown, form) {
					t.Errorf("%s is in the log or in a snapshot", form)
				}
			}
		}
		must(t, two.Admin().Tokens.DropBotToken(ctx, "default"))
		wait.Until(t, "it is dropped everywhere", func() bool {
			return one.Admin().Tokens.BotToken("default").Uses == "own" &&
				two.Admin().Tokens.BotToken("default").Uses == "none"
		})
	})
}

// setToken gives the cluster a token and waits for it everywhere.
func setToken(ctx context.Context, t *testing.T, n *node.Node, token string) {
	t.Helper()
	must(t, n.Admin().Tokens.SetBotToken(ctx, "default", token))
	var s fsm.BotToken
	n.View(func(st *fsm.State) { s = st.BotToken("default") })
	if len(s.Box) == 0 || bytes.Contains(s.Box, []byte(token)) {
		t.Fatalf("the state has %q", s.Box)
	}
}

// TestBotTokenWithoutTLS: a token isn't put where it could be read.
func TestBotTokenWithoutTLS(t *testing.T) {
	t.Parallel()
	n, err := node.New(node.Options{
		ID: "joe", Memory: node.NewMemory(), ClusterAddr: "127.0.0.1:0", Bootstrap: true,
		Bots: []*node.Bot{{Name: "default", Token: "t"}},
	})
	must(t, err)
	if err := n.Admin().Tokens.SetBotToken(t.Context(), "default", "t"); !errors.Is(err, errs.ErrRefused) || !strings.Contains(errs.Hint(err), "--cluster-tls") {
		t.Errorf("%v (%s)", err, errs.Hint(err))
	}
	must(t, n.Kill())
	if _, err := node.New(node.Options{
		ID: "joe", Memory: node.NewMemory(), ClusterAddr: "127.0.0.1:0", Bots: []*node.Bot{{Name: "default"}},
	}); !errors.Is(err, node.ErrNoToken) {
		t.Errorf("without a token and without TLS: %v", err)
	}
}
