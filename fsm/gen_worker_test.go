package fsm

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// interruption draws a command about the events that a copy may begin, or has left unanswered.
func (g *gen) interruption(b *Bot, ref ConsumerRef, cp Copy) Command {
	awaited := AwaitedAnswers{Seq: cp.Awaited().Seq + 1, Interactions: []AwaitedAnswer{NewAwaitedAnswer(1, 9, "t")}}
	awaited.Interactions[0].MayNeedDeferral = g.flip("may need deferral")
	awaited.Interrupted = []uint64{b.LastPos}
	ending := Ending{Interrupted: 2, Blameless: cp.ID%2 == 0, IsLost: cp.ID%4 == 0}
	return oneOf(g, "interruption", []Command{
		&Allow{ConsumerRef: ref, ID: cp.ID, Allowance: Allowance{Seq: cp.Allowance.Seq + 1, UpTo: b.LastPos, IsLast: g.flip("last")}},
		&Ack{ConsumerRef: ref, ID: cp.ID, Progress: Progress{Read: b.LastPos}, Awaited: awaited},
		&UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyStopping, Why: "killed", Ending: ending},
	})
}

// consumer draws what becomes of a worker's copies. Mostly it is the next step of one.
func (g *gen) consumer(s *State, b *Bot) Command {
	if awaited := g.awaited(s, b); len(awaited) > 0 && g.n("awaited", 0, 2) == 0 {
		return oneOf(g, "awaited", awaited)
	}
	ref := ConsumerRef{Bot: b.Name, Consumer: WorkerConsumer}
	if b.HasParts() {
		ref.Consumer = b.ofWorker[g.n("consumer", 0, len(b.ofWorker)-1)].Name
	}
	c, _ := b.Consumer(ref.Consumer)
	if active, _ := c.Active(); g.n("parts", 0, 7) == 7 || (active.IsManager && g.n("manages", 0, 1) == 1) {
		return g.part(b)
	}
	if len(c.Copies) == 0 && g.n("drop", 0, 9) == 9 {
		return &DropConsumer{ref}
	}
	if g.n("deploy", 0, 29) == 29 {
		return g.write(b, ToRelease)
	}
	if len(c.Copies) == 0 || g.n("offer", 0, len(c.Copies)*len(c.Copies)) == 0 {
		return &Offer{ConsumerRef: ref, Copy: g.offeredCopy(), Running: g.n("running", 0, 3) == 3 && !c.IsPart()}
	}
	cp := oneOf(g, "copy", c.Copies)
	if running := c.find((*Copy).isRunning); running != nil && cp.State == CopyOffered && g.flip("running") {
		cp = *running
	}
	switch what := g.n("step", 0, 19); {
	case what > 16:
		return g.files(b, cp)
	case what >= 14:
		return oneOf(g, "conversation", []Command{
			&DescribeCopy{ConsumerRef: ref, ID: cp.ID, Handover: "a port", Lingers: "a menu", Defers: true},
			&ReportPort{b.Name, cp.ID, 80},
			&ReportLoading{ConsumerRef{b.Name, WorkerConsumer}, cp.ID, !cp.IsLoading},
			&ReportDrained{ref, cp.ID, !cp.IsDrained},
			&JudgeCanary{ConsumerRef: ref, ID: cp.ID, Failure: "failure"[:cp.ID%2]},
			&ReportUse{ConsumerRef: ref, ID: cp.ID, Version: c.Version, For: "a menu", Until: 9},
			&ReportUse{ConsumerRef: ref, ID: cp.ID, Version: c.Version, Left: 9},
			&ReportFindings{ConsumerRef: ref, ID: cp.ID, Findings: Findings{"/a", "a map", "a.db", "runs a timer"}},
			&StopWorker{Bot: ref.Bot, Rev: c.Stop.Rev, StopOptions: StopOptions{"ci", 9, "a", cp.ID%2 == 0}},
			&ResumeWorker{Bot: ref.Bot, Rev: c.Stop.Rev},
			&AddHistory{Bot: ref.Bot, Command: cp.ID, History: deferral.OpenedModal},
			&PutDeferral{Bot: ref.Bot, Name: DeferralName("t"), Record: deferral.Record{
				Type: deferral.Deferred, Outcome: deferral.Accepted, Stub: 7,
			}},
		})
	case what == 13 && g.n("allows", 0, 2) > 0:
		return g.interruption(b, ref, cp)
	case what == 13:
		return &ReportHazard{ConsumerRef: ref, ID: cp.ID, Hazard: Hazard{HazardLevel(g.n("level", 0, 2)), "a file"}}
	case what == 12:
		return &DropConsumer{ref}
	case what == 11:
		restart := RestartConsumer{ConsumerRef: ref, Version: g.near(c.Version + 1),
			Wait: WaitLimit(g.n("wait", -1, 1))}
		if scheduled := int64(g.n("scheduled", -2, 2)); scheduled >= 0 {
			return &RestartBySetting{AutoRestart{cp.ID, 1, scheduled, "why", cp.Release, 9, 2, 9},
				restart}
		}
		return &restart
	case what == 10:
		return &Leave{ConsumerRef: ref, Supervisor: cp.Supervisor}
	case what >= 8:
		return &UpdateCopy{
			ConsumerRef: ref, ID: cp.ID, State: CopyState(g.n("state", 4, 6)),
			Why:    oneOf(g, "why", []string{"", "crash", "crash"}),
			Failed: g.n("failed", 0, 1) == 1, Suspects: []uint64{c.Watermark() + 1},
		}
	case cp.State == CopyStarting:
		return g.started(b, &c, cp)
	case cp.Intents == 0:
		return &BeginCopy{ConsumerRef: ref, ID: cp.ID, Intents: uint64(discord.IntentsDefault), Now: 5}
	}
	ack := &Ack{ConsumerRef: ref, ID: cp.ID, CaughtUp: g.n("caught up", 0, 1) == 1, Last: g.n("last", 0, 3) == 3}
	ack.Read, ack.Counters.Late = g.near(b.LastPos), uint64(g.n("late", 0, 2))
	ack.Runs = Runs{Ended: uint64(g.n("ended", 0, 2)), Failed: uint64(g.n("failed", 0, 1))}
	for pos := c.Watermark() + 1; pos <= ack.Read; pos++ {
		if g.n("open", 0, 2) == 2 {
			ack.Open = append(ack.Open, OpenEvent{Pos: pos, Answered: g.n("answered", 0, 1) == 1})
		}
	}
	return ack
}

func (g *gen) offeredCopy() Copy {
	g.requests++
	supervisor := g.n("supervisor", 1, 3) // begun has set up the first two
	return Copy{
		ID: g.requests, Node: []NodeRef{joe, mike, joe}[supervisor-1], Where: "here",
		Supervisor: uint64(supervisor), WantsStandby: g.n("standby", 0, 1) == 1,
		Exclusive: g.n("alone", 0, 5) == 5,
	}
}

// workerSettings draws the members of a configuration that concern the worker.
func (g *gen) workerSettings() string {
	value := oneOf(g, "worker_parts", []string{"", "", PartsOfManager, "2", "2/3"})
	return fmt.Sprintf(`"worker_parts":%q,"catch_up_bytes":1600,"placement":%q,"failback":%t`,
		value, oneOf(g, "placement", []string{"spread", "prefer:mike", "prefer:mike"}), g.n("failback", 0, 3) > 0)
}

// part draws what creates a part: a manager's launch, a child, or the offer of a supervisor that has its own shards.
func (g *gen) part(b *Bot) Command {
	total := oneOf(g, "total", []int{2, 2, 2, 2, 1, 3})
	shards := ShardList{Total: total, IDs: []int{g.n("id", 0, total-1)}}
	main, _ := b.Consumer(WorkerConsumer)
	if manager, _ := main.Active(); manager.IsManager && g.n("launches", 0, 3) < 3 {
		g.requests++
		return &LaunchPart{
			Bot: b.Name, Manager: manager.ID, Seq: g.requests, Shards: shards,
			Launch: oneOf(g, "launch", []string{"a", "b", "a", "b", ""}), Replaces: g.n("replaces", 0, 3) == 3,
		}
	}
	offer := &Offer{ConsumerRef: ConsumerRef{b.Name, PartConsumer(shards)}, Copy: g.offeredCopy(), Shards: shards}
	if parent := main.find(hasBeenStarted); parent != nil && g.n("child", 0, 3) < 3 {
		offer.Parent = parent.ID
		offer.Copy.Node = parent.Node
		offer.Copy.Supervisor = parent.Supervisor
	}
	return offer
}

// write draws the first patch of a set of files. Mostly it is the last one too.
func (g *gen) write(b *Bot, to Target) Command {
	g.requests++
	base, rev := b.Base(to)
	head := WriteFiles{Bot: b.Name, To: to, Rev: g.near(rev), ID: g.requests, Claim: b.Files.Claim, Paths: dataPaths}
	head.Sender = g.node()
	head.Wait = WaitLimit(g.n("wait", -1, 1))
	head.Migrate = oneOf(g, "migrate", []string{"", "", "migrate"})
	head.Release = oneOf(g, "additions", []ReleaseInfo{{}, {Command: []string{"node", "a.js"}}, {Reinstall: 7}})
	files := filesOf("data/a", fmt.Sprint(g.requests), "data/.env", "").
		With(fileset.Changes{"data/b": {Path: "data/b", Kind: fileset.Folder}})
	patch := slices.Collect(head.Commands(base, files))[0]
	patch.Last = g.n("last", 0, 9) < 9
	return patch
}

// replicatedFiles draws what the node that runs the worker does with its files, or an operator with them.
func (g *gen) replicatedFiles(b *Bot) Command {
	f := &b.Files
	main, _ := b.Consumer(WorkerConsumer)
	active, _ := main.Active()
	switch g.n("replicated files", 0, 9) {
	case 0:
		return &ResetFiles{b.Name, g.near(f.Rev), g.flip("forget")}
	case 1:
		return &ChangePaths{
			b.Name, f.Wanted, []string{"data", "more"}[:g.n("paths", 0, 2)],
			f.LeftOut.Wanted, []string{"data/c"}[:g.n("left out", 0, 1)],
			[]string{"found"}[:g.n("named", 0, 1)], []string{"found"}[:g.n("declined", 0, 1)],
		}
	case 2:
		return &AgeSavedFiles{b.Name, g.near(f.LastSaved), int64(g.requests) * SavedFilesMS / 8, true}
	case 3, 4, 5:
		return &ClaimFiles{b.Name, active.Node, g.near(f.Rev), active.ID, oneOf(g, "large", []string{"", "", "large"})}
	}
	return g.write(b, oneOf(g, "target", []Target{ToFiles, ToFiles, ToPut, ToRelease}))
}

// awaited returns the commands for which the worker waits now. Chance alone would hardly ever draw them in time.
func (g *gen) awaited(s *State, b *Bot) (all []Command) {
	g.requests++
	if next, isDeploying := b.Releases.Get(b.Releases.Next); isDeploying {
		for _, n := range b.WorkerNodes() {
			all = append(all, &ReportInstall{b.Name, n.Node, next.Number, next.ID, Install{State: InstallDone, Seq: g.requests}})
		}
	}
	for _, e := range b.Execs() {
		if ref := (ExecRef{b.Name, e.ID, e.Node}); e.Mode == ExecMigration && !b.migrationHasBegun {
			all = append(all, &BeginMigration{ref})
		} else {
			all = append(all, &EndExec{ExecRef: ref})
		}
	}
	if home := s.ReturnTarget(b); !home.None() {
		all = append(all, &ReturnWorker{b.Name, RecentMoves{home, 1, 1}})
	}
	for _, c := range b.ofWorker {
		ref := ConsumerRef{b.Name, c.Name}
		if c.Stop.InForce && g.n("resumes", 0, 3) == 0 {
			all = append(all, &ResumeWorker{Bot: b.Name, Rev: c.Stop.Rev, At: 9})
		}
		if c.WaitsForQuiet() {
			use := &ReportUse{ConsumerRef: ref, ID: c.Quiet.Copy, Version: c.Quiet.Version, Until: 9, Left: 9}
			use.For = oneOf(g, "use", []string{"", "a menu"})
			all = append(all, use)
		}
		for _, cp := range c.Copies {
			switch {
			case cp.State == CopyStarting:
				all = append(all, g.started(b, c, cp))
				if g.n("fails", 0, 5) == 5 {
					all = append(all, &UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyGone, Why: "crash", Failed: true})
				}
			case cp.State == CopyDraining || cp.State == CopyStopping:
				all = append(all, &UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyGone}, &EndLingering{ref, cp.ID})
			case cp.State == CopyActive && b.IsCanary(c, &cp):
				all = append(all, &JudgeCanary{ConsumerRef: ref, ID: cp.ID})
			case cp.State == CopyActive && b.Releases.OnTrial(cp.Release) && g.n("trial ends", 0, 7) == 0:
				all = append(all, &EndTrial{ref, cp.ID})
			case cp.State == CopyActive && cp.Pinned:
				all = append(all, &Ack{ConsumerRef: ref, ID: cp.ID, CaughtUp: true})
			case cp.State == CopyActive && cp.IsManager:
				all = append(all, g.part(b))
			}
		}
	}
	return all
}

// started draws the next step of a copy that is starting.
func (g *gen) started(b *Bot, c *Consumer, cp Copy) Command {
	ref := ConsumerRef{b.Name, c.Name}
	isManager := b.Config.WorkerParts == PartsOfManager && !c.IsPart()
	if cp.Intents == 0 && !isManager {
		return &BeginCopy{ConsumerRef: ref, ID: cp.ID, Intents: uint64(discord.IntentsDefault), Now: 5}
	}
	return &UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: CopyReady, IsManager: isManager}
}

// files draws what becomes of a worker's files and releases.
func (g *gen) files(b *Bot, cp Copy) Command {
	g.requests++
	if g.n("replicated", 0, 5) == 0 {
		return g.replicatedFiles(b)
	}
	wait := WaitLimit(g.n("wait", -1, 1))
	next, _ := b.Releases.Get(b.Releases.Next)
	exec := ExecRef{b.Name, g.requests, cp.Node}
	if execs := b.Execs(); len(execs) > 0 {
		exec = ExecRef{b.Name, execs[0].ID, execs[0].Node}
	}
	return oneOf(g, "files", []Command{
		&SetUpWorker{b.Name, WorkerSetup{Node: cp.Node, Supervisor: cp.Supervisor, Paths: dataPaths, AcceptsDeploys: true}},
		&ReportInstall{
			b.Name, cp.Node, next.Number, next.ID, Install{State: InstallState(g.n("install", 2, 4)), Seq: g.requests},
		},
		&Rollback{b.Name, g.near(b.Releases.Rev), g.near(b.Releases.Previous)},
		&ReportFileLimits{b.Name, cp.Node, FileLimits{"unable"[:g.n("unable", 0, 1)], []string{"more"}}},
		&CountSuperseded{ConsumerRef{b.Name, WorkerConsumer}, cp.ID, g.near(cp.Superseded + 1)},
		&ReportDiscord{cp.Node, g.n("lacking", 0, 1) == 1},
		&ReturnWorker{b.Name, RecentMoves{cp.Node, 1, 1}},
		&PinLeader{g.near(2)},
		&AnnounceTransfer{g.near(2), RecentMoves{cp.Node, 1, 1}},
		&ReportDisk{b.Name, cp.Node, g.n("full", 0, 1) == 1},
		&ChangeEnv{b.Name, g.near(b.Env.Rev), []EnvVariable{{"A", "v", "ci", int64(g.requests)}}, nil, true, wait},
		&ChangeEnv{Bot: b.Name, Rev: b.Env.Rev, Unset: []string{"A"}},
		&SetPlainNames{b.Name, g.near(b.Env.Rev), []string{"B", "A"}[:g.n("plain", 0, 2)]},
		&SetAlertWebhook{b.Name, g.near(b.AlertWebhook.Rev), "url"[:g.n("url", 0, 3)]},
		&SetHeartbeat{SetAlertWebhook{b.Name, g.near(b.Heartbeat.Rev), "url"[:g.n("url", 0, 3)]}},
		&NoteBackup{BackupMark{uint64(g.n("index", 0, 3)), 1, BackupPlace(g.n("place", 0, 2))}},
		&NoteFiles{b.Name, "ab"[g.n("fingerprint", 0, 1):]},
		&NoteOutcomes{b.Name, []Outcome{{"ping", g.near(1), g.n("worked", 0, 1) == 1, g.n("late", 0, 1) == 1}}},
		&PutTrial{b.Name, Trial{g.near(b.Trial.Rev), 2, "new", []string{"old"}, 3, 4, NewError{"id", "why"}, true}},
		&StartExec{exec, g.n("alone", 0, 1) == 1},
		&ExecInRelease{exec, g.near(b.Releases.Current)},
		&BeginMigration{exec},
		&EndExec{exec, "failure"[:g.n("failure", 0, 1)]},
		&ReportFolder{b.Name, cp.Node, Folder{"code", []string{"data", "found"}[:g.n("state files", 1, 2)]}, false},
		&ReportFolder{b.Name, cp.Node, Folder{"code", dataPaths}, true},
		&ReportTies{b.Name, cp.Node, []string{"/a", "/b"}[:g.n("outside", 0, 2)], g.n("majority stops", 0, 1) == 1},
		&ChangeFoundPaths{b.Name, cp.Node, g.near(b.Files.Rev), []string{"found"}, nil},
		&ChangeFoundPaths{b.Name, cp.Node, g.near(b.Files.Rev), nil, b.Files.Unnamed.Found},
	})
}
