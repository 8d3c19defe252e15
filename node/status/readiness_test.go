package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// readyCluster has the nodes a, b and c, which can all run the bot. Its worker is active on a.
func readyCluster() Facts {
	worker := &api.Worker{State: api.WorkerActive, Node: "a", Folders: []api.WorkerFolder{{Node: "a"}}}
	f := Facts{
		Status: &api.Status{
			State: "leader", Leader: &api.LeaderID{ID: "a"}, Quorum: api.Quorum{Have: 3, Need: 2},
			Bots: []api.Bot{{Name: "x", Worker: worker, Layout: 1, ShardsByState: map[string]int{"ready": 1}}},
		},
		Reports: map[string]Report{},
		TLS:     true,
	}
	for _, id := range []string{"a", "b", "c"} {
		f.Status.Nodes = append(f.Status.Nodes, api.Node{ID: id, Voter: true, Alive: true})
		f.Reports[id] = Report{Readiness: map[string]Readiness{"x": {Command: &CommandCheck{}}}}
	}
	return f
}

func TestNodesThatCannotRunTheBot(t *testing.T) {
	type reported = map[string]Readiness
	noToken := Readiness{NoToken: true, Command: &CommandCheck{}}
	noCode := Readiness{Command: &CommandCheck{NoCode: true}}
	broken := Readiness{NoToken: true, NoDiscord: "no way", Command: &CommandCheck{NoRuntime: "no node"}}
	running := func(node, manager string) Readiness {
		return Readiness{Command: &CommandCheck{Runtimes: Runtimes{Node: node, PackageManager: manager}}}
	}
	failedInstall := []api.WorkerCopy{{Node: "c", Where: "c", Obstacle: api.WorkerInstallFailed, ObstacleWhy: "why"}}
	for name, tt := range map[string]struct {
		nodes           reported
		change          func(*Facts, *api.Bot)
		problems, notes string // their codes, with a short form of the one that is tested here
		words           string
	}{
		"ready": {},
		"no token": {
			nodes: reported{"b": noToken, "c": noToken}, problems: "cannot",
			words: "can't run on b, c: the bot's token is missing there; store the token for all nodes",
		},
		"no token, and no TLS": {
			nodes: reported{"b": noToken}, change: func(f *Facts, _ *api.Bot) { f.TLS = false },
			problems: "cannot", words: "BOTNODE_TOKEN",
		},
		"no token anywhere": {nodes: reported{"a": noToken, "b": noToken, "c": noToken}},
		"three causes": {
			nodes: reported{"c": broken}, problems: "cannot cannot cannot", words: "on c: no node; install that program",
		},
		"no code":           {nodes: reported{"c": noCode}, problems: "cannot", words: "copy the code there"},
		"no code is needed": {nodes: reported{"a": noCode, "c": noCode}},
		"other versions": {
			nodes: reported{
				"a": running("node 22", "npm 10"), "b": running("node 22", "npm 12"), "c": running("", "npm 12"),
			},
			notes: "runtimes_differ", words: "different versions: npm 10 on a; npm 12 on b, c;",
		},
		"the same versions": {nodes: reported{"a": running("node 22", "npm 10"), "b": running("node 22", "npm 10")}},
		"starting": {
			nodes: reported{"c": broken}, change: func(f *Facts, _ *api.Bot) { f.Status.Nodes[2].CatchingUp = true },
		},
		"drained": {
			nodes: reported{"c": broken}, change: func(f *Facts, _ *api.Bot) { f.Status.Nodes[2].Draining = true },
			problems: "node_draining",
		},
		"an empty report": {change: func(f *Facts, _ *api.Bot) { f.Reports["c"] = Report{} }},
		"outside the placement": {
			nodes: reported{"c": noToken}, change: func(_ *Facts, b *api.Bot) { b.Placement = "prefer:a,b" },
			problems: "cannot",
		},
		"last in the placement": {
			nodes: reported{"c": noToken}, change: func(_ *Facts, b *api.Bot) { b.Placement = "prefer:a,b+c" },
			problems: "cannot",
		},
		"a failed install": {
			change:   func(_ *Facts, b *api.Bot) { b.Worker.Copies = failedInstall },
			problems: "worker_cannot_take_over",
		},
		"a failed install outside the placement": {
			change: func(_ *Facts, b *api.Bot) {
				b.Worker.Copies = failedInstall
				b.Placement = "prefer:a+b"
			},
			problems: "worker_cannot_take_over",
		},
		"no command": {nodes: reported{"c": {NoToken: true}}, notes: "node_without_command", words: "given to c, so"},
		"no command, but a botnode run": {
			nodes:  reported{"c": {}},
			change: func(_ *Facts, b *api.Bot) { b.Worker.Copies = []api.WorkerCopy{{Node: "c"}} },
		},
		"a bot in Go": {
			nodes:  reported{"a": {}, "b": {}, "c": {NoToken: true}},
			change: func(_ *Facts, b *api.Bot) { b.Worker = nil }, problems: "cannot",
		},
	} {
		f := readyCluster()
		for id, r := range tt.nodes {
			f.Reports[id].Readiness["x"] = r
		}
		if tt.change != nil {
			tt.change(&f, &f.Status.Bots[0])
		}
		st := f.Status
		st.Problems, st.Notes = Problems(f)
		problems, text := codesAndText(st.Problems)
		notes, notesText := codesAndText(st.Notes)
		if problems != tt.problems || notes != tt.notes || !strings.Contains(text+notesText, tt.words) {
			t.Errorf("%s: problems %+v, notes %+v", name, st.Problems, st.Notes)
		}
		if isDegraded := Health(st) == "degraded"; isDegraded != strings.Contains(tt.problems, "cannot") {
			t.Errorf("%s: the health is %s", name, Health(st))
		}
	}
}

func codesAndText(list []api.Problem) (codes, text string) {
	var all, texts []string
	for _, p := range list {
		all = append(all, strings.Replace(p.Code, "node_cannot_run_bot", "cannot", 1))
		texts = append(texts, p.Message, p.Hint)
	}
	return strings.Join(all, " "), strings.Join(texts, "; ")
}
