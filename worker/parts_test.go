//go:build unix

package worker

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/botnode/botnode/worker/link"
)

func TestOwnShards(t *testing.T) {
	const all = "[] 0"
	for _, c := range []struct{ shards, count, want string }{
		{"1", "2", "[1] 2"},
		{"2,3", "4", "[2 3] 4"},
		{" [0, 2] ", "4", "[0 2] 4"},
		{"0,0", "2", "[0] 2"},
		{"[0,1]", "2", all},
		{"auto", "2", all},
		{"", "2", all},
		{"0", "", all},
		{"0", "-1", all},
		{"2", "2", all},
		{"-1", "2", all},
		{"0.5", "2", all},
		{"0-1", "4", all},
	} {
		e := Environment{Variables: []string{"SHARDS=" + c.shards, "SHARD_COUNT=" + c.count}}
		if got := fmt.Sprint(e.ownShards()); got != c.want {
			t.Errorf("%q of %q: %s, want %s", c.shards, c.count, got, c.want)
		}
	}
}

// commandOfPart returns the command for a part of a worker whose own command has all placeholders.
func commandOfPart(t *testing.T, part link.Part, variables ...string) (*exec.Cmd, error) {
	t.Helper()
	s, err := New(Options{
		Command:     []string{"env", "{part}/{parts}", "--shards={first}-{last}", "{shards} of {total}", "{other}"},
		Environment: Environment{Variables: variables},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	return s.copyCommand(&Place{Dir: "/releases/7", Part: &part}, "http://127.0.0.1:1", copyKey)
}

func wantVariables(t *testing.T, cmd *exec.Cmd, want ...string) {
	t.Helper()
	for _, pair := range want {
		if !slices.Contains(cmd.Environ(), pair) {
			t.Errorf("no %s in %q", pair, cmd.Environ())
		}
	}
}

func TestPlaceholdersOfARange(t *testing.T) {
	part := link.Part{Shards: []int{3, 4, 5}, Total: 12, Number: 1, Count: 4}
	cmd, err := commandOfPart(t, part, "SHARDS=auto", "PORT=300{part}", "STATUS=in {total} servers")
	want := []string{"1/4", "--shards=3-5", "3,4,5 of 12", "{other}"}
	if err != nil || !slices.Equal(cmd.Args[1:], want) {
		t.Fatalf("%v, %v", cmd, err)
	}
	wantVariables(t, cmd, "SHARDS=[3,4,5]", "SHARD_COUNT=12", "PORT=3001", "STATUS=in {total} servers")
}

func TestCommandOfAChild(t *testing.T) {
	const launch = `{"command": ["env", "{botnode:dir}/bot.js", "{part}"], "dir": "{botnode:dir}/src",
		"env": ["SHARDS=1", "AUTH=Bot {botnode:key}", "MODE=child"]}`
	cmd, err := commandOfPart(t, link.Part{Shards: []int{1}, Total: 2, Launch: launch}, "MODE=own", "DATABASE=db")
	if want := []string{"/releases/7/bot.js", "{part}"}; err != nil || !slices.Equal(cmd.Args[1:], want) {
		t.Fatalf("%v, %v", cmd, err)
	}
	if cmd.Dir != "/releases/7/src" {
		t.Errorf("it runs in %s", cmd.Dir)
	}
	wantVariables(t, cmd, "SHARDS=1", "AUTH=Bot "+copyKey, "MODE=child", "DATABASE=db", "PWD="+cmd.Dir,
		link.EnvChild+"=1", link.EnvKey+"="+copyKey)
}

func TestLaunchWithoutACommand(t *testing.T) {
	for _, launch := range []string{"{", "null", "{}", `{"command": []}`, `{"command": "node"}`} {
		if cmd, err := commandOfPart(t, link.Part{Launch: launch}); err == nil {
			t.Errorf("%s: %v", launch, cmd)
		}
	}
}

func TestAReleasesCommandReplacesTheSupervisors(t *testing.T) {
	s, err := New(Options{Command: []string{"env", "old"}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for want, part := range map[string]*link.Part{"{shards}": nil, "3,4": {Shards: []int{3, 4}, Total: 8, Count: 4}} {
		at := Place{Command: []string{"echo", "{shards}"}, Part: part}
		if cmd, err := s.copyCommand(&at, "", copyKey); err != nil || !slices.Equal(cmd.Args, []string{"echo", want}) {
			t.Errorf("%v, %v, want echo %s", cmd, err, want)
		}
	}
	if err := s.o.CheckRuntime(&Place{Command: []string{"no-such-program"}}); err == nil {
		t.Error("the check has looked for the supervisor's program")
	}
}
