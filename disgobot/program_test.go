//go:build unix

package disgobot

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The program examples/disgobot connects, and its client's caches, requests and presence work.
func TestClientIsTheClusters(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	program, err := testproc.Build(t.Context(), "..", "./examples/disgobot", dir)
	must(err)
	s := sim.New(sim.Options{GlobalLimit: -1, NoRouteLimits: true, ReplayBuffer: -1})
	must(s.Start())
	t.Cleanup(s.Close)
	guild := s.GuildIDs()[0]
	owner := s.Members(guild)[0]
	proc, err := testproc.Start(testproc.Options{
		Path: program, Log: filepath.Join(dir, "log"),
		Args: []string{
			"start", "--id", "joe", "--bootstrap", "--data-dir", filepath.Join(simtest.Dir(t), "data"),
			"--cluster-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0", "--discord-api", s.APIURL(),
		},
		Env: []string{"DISCORD_TOKEN=" + s.Token(), "OWNER_ID=" + owner.String()},
	})
	must(err)
	t.Cleanup(proc.Close)
	wait.Until(t, "the session has its guilds", func() bool {
		return slices.ContainsFunc(s.LiveSessions(), func(s sim.SessionState) bool { return s.Pending == 0 })
	})

	said, err := s.Say(sim.Say{Guild: guild, Content: "!where"})
	must(err)
	wait.Until(t, "it is answered", func() bool { return len(s.Ledger().Posted()) > 0 })
	truth, _ := s.Truth(guild)
	var g, ch struct{ Name string }
	must(errors.Join(json.Unmarshal(truth.Guild, &g), json.Unmarshal(truth.Channels[said.Channel], &ch)))
	if answer, want := s.Ledger().Posted()[0], g.Name+" #"+ch.Name; answer.Content != want || answer.Nonce == "" {
		t.Errorf("%q under nonce %q, want %q", answer.Content, answer.Nonce, want)
	}

	_, err = s.Say(sim.Say{Guild: guild, User: owner, Content: "!play chess"})
	must(err)
	wait.Until(t, "the bot shows that it plays", func() bool {
		truth, _ := s.Truth(guild)
		return strings.Contains(string(truth.Presences[sim.BotID]), "chess")
	})
}
