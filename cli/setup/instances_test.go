package setup

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/project"
)

func numbered(text string) instance.Instance {
	in, _ := instance.Parse(text)
	return in
}

func TestWhichInstanceABotGets(t *testing.T) {
	const other = "instance 1 x other\n"
	knows := func(f *facts) {
		f.known = project.Secrets{Cluster: "one", Hosts: []string{"a/3", "b/3", "c"}}
	}
	noToken := func(f *facts) { f.botID = "" }
	var full strings.Builder
	for in := range instance.All() {
		fmt.Fprintf(&full, "instance %s - bot%s\n", in, in)
	}
	for _, tt := range []struct {
		name, a, b, c string
		changes       []change
		want          string
	}{
		{name: "empty hosts", want: "1 1 1"},
		{name: "a second bot", a: other, b: other, c: other, want: "2 2 2"},
		{name: "one number for all", a: other, b: "instance 2 y third\n", want: "3 3 3"},
		{name: "its own", a: other + "instance 2 one bot\n", b: "instance 1 one bot\n", want: "2 1 2"},
		{name: "two bots with a machine each grow", a: "instance 1 one bot\n", b: other, want: "1 2 1"},
		{name: "an interrupted install", a: other + "instance 4 - bot\n", want: "4 4 4"},
		{name: "a removed host keeps another bot's files", a: "instance 1 - other\n", want: "2 2 2"},
		{name: "a program has the next port", a: other + "listener 7202\n", want: "3 3 3"},
		{name: "a program has the first port", a: "listener 7101\n", want: "1 1 1"},
		{name: "a node by hand may be this bot's", a: "instance 1 x -\n", b: other, want: "1 2 1"},
		{name: "its own, beside a node by hand", a: "instance 1 x -\ninstance 2 one bot\n", want: "2 2 2"},
		{name: "wiped hosts get their ports back", changes: []change{knows}, want: "3 3 1"},
		{name: "a wiped host that another bot has taken", c: other, changes: []change{knows}, want: "3 3 2"},
		{name: "no token, and a known cluster", a: other + "instance 2 one bot\n", changes: []change{knows, noToken},
			want: "2 3 1"},
		{name: "another program's folder", a: "files 1 plain\n", b: "files 2 plain\n", want: "3 3 3"},
		{name: "backups of a bot that was removed", a: "files 1 backups\n", want: "2 2 2"},
		{name: "backups that were copied there for a restore", a: "files 1 backups\n", changes: []change{restoring},
			want: "1 1 1"},
		{name: "the bot's own old folder", a: "files 1 marked\n", want: "1 1 1"},
		{name: "a folder that --from names", a: "files 1 plain\n", want: "1 1 1",
			changes: []change{func(f *facts) { f.request.From, _ = ParseFolder("me@a:/opt/bot/") }}},
		{name: "its own files, without settings", a: "files 3 plain\n", changes: []change{knows}, want: "3 3 1"},
		{name: "lines of a login", a: "instance of the day\ninstance 100 x y\n", want: "1 1 1"},
		{name: "a full host", a: full.String(), want: "none 1 1"},
	} {
		f := world("", "a b c")
		for i, output := range []string{tt.a, tt.b, tt.c} {
			f.machines[i].readInstances(output)
		}
		for _, alter := range tt.changes {
			alter(f)
		}
		f.chooseInstances()
		var got []string
		for _, m := range f.machines {
			got = append(got, map[bool]string{true: m.instance.String(), false: "none"}[m.err == nil])
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: the instances are %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestASecondInstanceSharesNothingWithTheFirst(t *testing.T) {
	second := &record{Addr: "10.0.0.1", Listen: "10.0.0.1", Command: botCommand, instance: numbered("2")}
	ofFirst := regexp.MustCompile(`(?m)(=|/etc/|/lib/|/backups/|/bin/)botnode([ /":]|$)|/opt/bot( |$)|:7[12]01`)
	var all strings.Builder
	for name, text := range second.files() {
		all.Write(text)
		if shared := ofFirst.Find([]byte(withoutComments(string(text)))); shared != nil {
			t.Errorf("%s has %q", name, shared)
		}
	}
	for _, line := range []string{
		"User=botnode-2", "StateDirectory=botnode-2", "WorkingDirectory=/opt/bot-2", "ProtectHome=yes",
		`BOTNODE_HTTP_ADDR="127.0.0.1:7202"`, `BOTNODE_ADVERTISE_ADDR="10.0.0.1:7102"`,
		"ExecStart=\n" + `ExecStart=/usr/local/lib/botnode-2/botnode start -- "node" "bot.js"`,
	} {
		if !strings.Contains(all.String(), "\n"+line+"\n") {
			t.Errorf("no file has the line %s", line)
		}
	}
}

func TestThePlanNamesEachPort(t *testing.T) {
	f := world("a", "a b c")
	f.at("a").readInstances("instance 1 one bot\n")
	f.at("b").readInstances("instance 1 x other\nlistener 7101\nlistener 7201\n")
	f.chooseInstances()
	p := makePlan(f)
	if len(p.problems) > 0 {
		t.Fatal(p.problems)
	}
	for _, text := range []string{
		"at port 7101 on a, 7102 on b, 7101 on c", "b keeps its 1 other bot", "10.0.0.2:7102",
	} {
		if all := fmt.Sprint(p.notes, p.steps); !strings.Contains(all, text) {
			t.Errorf("the plan lacks %q: %s", text, all)
		}
	}
}
