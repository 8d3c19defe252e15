package fsm

import "testing"

func hasOutside(node NodeRef, paths ...string) *ReportTies {
	return &ReportTies{Bot: testBot, Node: node, Outside: paths}
}

func TestWhatFreesTheWorkerFromAFileOutside(t *testing.T) {
	for name, free := range map[string]func(*bench) []Command{
		"the other node has it too": func(*bench) []Command { return []Command{hasOutside(mike, "/a/x", "/b")} },
		"it is deleted":             func(*bench) []Command { return []Command{hasOutside(joe)} },
		"it is left out": func(*bench) []Command {
			return []Command{&ChangePaths{Bot: testBot, Declined: []string{"/a", "/b"}}, hasOutside(joe, "/a/x", "/b")}
		},
		"its loss is accepted": func(b *bench) []Command {
			return []Command{&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := plainBench(t)
			b.must(hasOutside(joe, "/a/x", "/b"), hasOutside(mike, "/b"))
			b.throughSnapshot()
			b.wantObstacle(2, "node joe has /a/x, which is outside")
			b.must(free(b)...)
			b.must(&Down{Node: joe})
			b.wantStarted("2 starting")
		})
	}
}

func TestEachNewFileOutsideNeedsTheOtherNodesAgain(t *testing.T) {
	b := plainBench(t)
	b.must(hasOutside(joe, "/a"), hasOutside(mike, "/a"), hasOutside(joe, "/a", "/b"))
	b.wantObstacle(2, "node joe has /a")
	b.must(hasOutside(mike, "/a", "/b"), hasOutside(mike, "/a"))
	b.wantObstacle(2, "node joe has /a")
}

func TestAFileOutsideMayBeMissingWhileTheWorkerDoesNotRun(t *testing.T) {
	b := plainBench(t)
	b.must(hasOutside(joe, "/a"), raise(1, CopyGone), hasOutside(joe))
	b.wantObstacle(2, "node joe has /a")
}

func TestALastSaveIsReportedBeforeTheWorkerRunsAgain(t *testing.T) {
	b := plainBench(t)
	b.must(&ReportTies{Bot: testBot, Node: joe, MajorityStops: true}, raise(1, CopyGone), hasOutside(mike))
	b.wantObstacle(2, "when the majority was shut down")
	b.must(hasWritten(joe, "warns.json"), hasOutside(joe))
	b.wantObstacle(2, "only node joe has warns.json")
}
