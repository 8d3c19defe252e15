package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/replica"
)

// answerOf returns the body of a request that must succeed, and its header.
func answerOf[T any](t *testing.T, method, url string, header ...string) (out T, _ http.Header) {
	t.Helper()
	got := ask(t, method, url, "", header...)
	if err := json.Unmarshal([]byte(got.body), &out); err != nil || got.status != http.StatusOK {
		t.Fatalf("%s %s: %d %s: %v", method, url, got.status, got.body, err)
	}
	return out, got.header
}

// giveUp makes a dead letter of the handler save for each error. Those with an odd index are of guild 8, the others of 7.
func giveUp(f *fake, errs ...string) {
	f.t.Helper()
	f.apply(&fsm.Interests{Bot: "default", Rev: 1, List: []fsm.Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"save"}}}})
	for i, err := range errs {
		raw := fmt.Sprintf(`{"id":"3","guild_id":"%d","channel_id":"4","author":{"id":"5"},"content":"hello"}`, 7+i%2)
		ev := fsm.Event{S: int64(i + 3), Type: "MESSAGE_CREATE", Guild: discord.Snowflake(7 + i%2), Raw: []byte(raw)}
		f.apply(&fsm.Events{Bot: "default", Shard: testShard, Epoch: 1, SID: "s1", Prev: ev.S - 1, At: int64(100 + i), Evs: []fsm.Event{ev}})
		f.apply(&fsm.Fail{Bot: "default", Shard: testShard, Pos: uint64(i + 2), Runner: testNode, Failed: []fsm.HandlerError{{Handler: "save", Err: err, Limit: 1}}})
	}
}

func TestDeadLettersInGroups(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	giveUp(f, "no row 17", "disk full", "no row 4711", fsm.RefusedMark+"50013: Missing Permissions", "no row 3")
	base := serve(t, ServerOptions{Backend: f.backend()}) + "/v1/dead-letters"
	brief := func(query string) string {
		groups, h := answerOf[[]api.DeadLetterGroup](t, "GET", base+"/groups"+query)
		text := fmt.Sprintf("of %s, next %q", h.Get(wire.TotalHeader), h.Get(wire.CursorHeader))
		for _, g := range groups {
			text += fmt.Sprintf("; %d %s %d-%d", g.Count, g.Cause, g.FirstMS, g.Latest.AtMS)
		}
		return text
	}
	for query, want := range map[string]string{
		"?limit=2":                     `of 3, next "2"; 3 no row N 100-104; 1 [refused] N: Missing Permissions 103-103`,
		"?limit=2&cursor=2":            `of 3, next ""; 1 disk full 101-101`,
		"?cursor=18446744073709551615": `of 3, next ""`,
		"?guild=7":                     `of 1, next ""; 3 no row N 100-104`,
		"?handler=other":               `of 0, next ""`,
	} {
		if got := brief(query); got != want {
			t.Errorf("%s:\n got %s\nwant %s", query, got, want)
		}
	}
	groups, _ := answerOf[[]api.DeadLetterGroup](t, "GET", base+"/groups")
	first, h := answerOf[[]api.DeadLetter](t, "GET", base+"?limit=2&group="+groups[0].ID)
	rest, h := answerOf[[]api.DeadLetter](t, "GET", base+"?limit=2&group="+groups[0].ID+"&cursor="+h.Get(wire.CursorHeader))
	if len(first) != 2 || first[1].Error != "no row 4711" || len(rest) != 1 || h.Get(wire.CursorHeader) != "" {
		t.Errorf("the pages of a group: %+v, then %+v", first, rest)
	}
	if n, _ := answerOf[api.DeadLetterCounts](t, "POST", base+"/drop?group="+groups[0].ID); n.Done != 3 {
		t.Errorf("dropped %+v", n)
	}
	if got := brief(""); !strings.HasPrefix(got, "of 2,") || strings.Contains(got, "no row") {
		t.Errorf("after a group was dropped: %s", got)
	}
}

func TestDeadLetterShowsItsPayloadToOperators(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	giveUp(f, "disk full")
	base := serve(t, ServerOptions{Backend: f.backend()})
	for token, sees := range map[string]bool{"r": false, "o": true} {
		d, err := (&api.Client{BaseURL: base, Token: ofCluster(token)}).DeadLetterAt(t.Context(), 2)
		must(t, err)
		if got := []string{d.Guild, d.Channel, d.User, d.Message}; !slices.Equal(got, []string{"7", "4", "5", "3"}) {
			t.Errorf("%q", got)
		}
		if strings.Contains(string(d.Payload), "hello") != sees || (d.Error == "disk full") != sees {
			t.Errorf("token %s gets the payload %s and the error %q", token, d.Payload, d.Error)
		}
	}
}

// watchedLog calls functions around the commit of each command for a dead letter.
type watchedLog struct {
	*fake
	before func()
	after  func(*fsm.ResolveDeadLetter)
}

func (l watchedLog) Propose(ctx context.Context, cmd []byte) ([]byte, error) {
	l.before()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	res, err := l.fake.Propose(ctx, cmd)
	_, c, _ := fsm.Decode(cmd)
	l.after(c.(*fsm.ResolveDeadLetter))
	return res, err
}

// TestRetryAllOutlastsItsClient: the client leaves before the first letter is retried, and each letter fails again at once.
func TestRetryAllOutlastsItsClient(t *testing.T) {
	t.Parallel()
	const n = deadLetterBatch + 20
	f := newFake(t)
	giveUp(f, slices.Repeat([]string{"disk full"}, n)...)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	left := make(chan struct{})
	var retried atomic.Int32
	log := watchedLog{f, func() { leave(); <-left }, func(c *fsm.ResolveDeadLetter) {
		f.do(&fsm.Fail{Bot: c.Bot, Shard: testShard, Pos: c.Pos, Runner: testNode, Retries: 1, Failed: []fsm.HandlerError{{Handler: "save", Err: "again", Limit: 1}}})
		retried.Add(1)
	}}
	b := f.backend()
	b.Replica = replica.New(replica.Options{Machine: f.m, Log: log, ClusterID: func() string { return "c1" }, Fresh: func() bool { return true }})
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: b})}
	if _, err := c.AllDeadLetters(ctx, "", true); ctx.Err() == nil {
		t.Fatalf("it has ended before any retry: %v", err)
	}
	close(left)
	wait.Until(t, "all retries", func() bool { return retried.Load() >= n })
	groups, _ := answerOf[[]api.DeadLetterGroup](t, "GET", c.BaseURL+"/v1/dead-letters/groups")
	if len(groups) != 1 || groups[0].Count != n || groups[0].Cause != "again" || retried.Load() != n {
		t.Errorf("after %d retries: %+v", retried.Load(), groups)
	}
}

func TestDropAllOfAHandlerKeepsSharedLetters(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	addDeadLetters(t, f, 6)
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()})}
	if n, err := c.AllDeadLetters(t.Context(), "odd", false); err != nil || n != (api.DeadLetterCounts{Done: 3, Shared: 3}) {
		t.Errorf("%+v, %v", n, err)
	}
	if n, err := c.AllDeadLetters(t.Context(), "", false); err != nil || n != (api.DeadLetterCounts{Done: 3}) {
		t.Errorf("%+v, %v", n, err)
	}
}
