package fsm

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord"
)

// writtenLogs reach the states that generated logs reach too seldom, or only with objects that would make them slow.
var writtenLogs = map[string]func(*testing.T) *bench{
	"work in steps":     workInStepsLog,
	"a failed return":   failedReturnLog,
	"a refused move":    refusedMoveLog,
	"a migration":       migrationLog,
	"a dropped put":     droppedPutLog,
	"a stopped worker":  stoppedWorkerLog,
	"a second launch":   secondLaunchLog,
	"a counted session": countedSessionLog,
}

func workInStepsLog(t *testing.T) *bench {
	var keys []KVChange
	for i := range deletionStep + 1 {
		keys = append(keys, KVChange{Key: fmt.Sprint("many/", i), Value: []byte("v")})
	}
	failed := errorAt("site", "cause", ann, 1)
	for user := range discord.Snowflake(2 * maxDistinct) {
		failed.Users = failed.Users.With(DistinctOf(user + 1))
	}
	tooDeep := message(4, 40)
	tooDeep.Deep = true
	b := workerBench(t, "")
	b.Strict = false
	b.must(
		&Interests{Bot: testBot, Rev: b.bot().InterestsRev, List: []Interest{{"MESSAGE_CREATE", []string{"log"}}}},
		&KVBatch{Bot: testBot, ID: 1, Changes: keys},
		&KVWrite{Bot: testBot, ID: 2, Change: KVChange{Key: "many/", DeletePrefix: true}},
		&ReportErrors{Bot: testBot, ID: 1, Groups: ErrorList{failed}},
		events(1, 1, crowded(2, 40), message(3, 40), tooDeep),
	)
	sweep := func(most uint32) { b.must(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: most}) }
	for b.bot().Sweeping() {
		sweep(crowdOf * 2 / 3)
	}
	filtered := []byte(`{"caches":{"members":{"mode":"bounded","max_count":1,"filter":"pending != true"}}}`)
	b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: filtered})
	sweep(crowdOf * 5 / 6)
	return b
}

func migrationLog(t *testing.T) *bench {
	b := givenMigrationBench(t)
	b.must(&BeginMigration{b.migration()})
	b.must(&EndExec{ExecRef: b.migration()})
	b.must(&Renew{Generation: 2})
	return b
}

// droppedPutLog has two puts. The first saves files of which some are left out. The second finds them unreplicated.
func droppedPutLog(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(setUp(joe, WorkerSetup{Paths: dataPaths}))
	b.must(&ChangePaths{Bot: testBot, Old: dataPaths, New: dataPaths, NewLeftOut: []string{"data/c"}})
	for id, unreplicated := range []string{"", "large"} {
		id := uint64(id + 1)
		b.must(offer(id, joe), raise(id, CopyReady))
		b.must(b.claim(joe, id, ""))
		b.must(b.writes(ToFiles, firstFiles)...)
		b.must(b.writes(ToPut, halfMigrated)...)
		b.must(b.claim(joe, id, unreplicated), raise(id, CopyGone))
	}
	return b
}

func stoppedWorkerLog(t *testing.T) *bench {
	b := workerBench(t, `,"catch_up_bytes":1600`)
	b.must(offer(1, joe), identify(1), raise(1, CopyReady))
	b.must(&StopWorker{Bot: testBot, StopOptions: StopOptions{Notice: "Back soon"}}, raise(1, CopyGone))
	b.must(events(1, 1, Event{S: 2, Type: discord.EventInteractionCreate, Raw: []byte(`{"id":"1","token":"t"}`)}))
	b.messages(10)
	return b
}

// secondLaunchLog has a manager launch both of its parts anew, so that one waits for its turn.
func secondLaunchLog(t *testing.T) *bench {
	b := runningParts(t, PartsOfManager, "2")
	main := b.worker()
	manager, _ := main.Active()
	for _, part := range b.bot().workerParts() {
		b.must(&LaunchPart{Bot: testBot, Manager: manager.ID, Seq: 2, Shards: part.Shards, Launch: "other"})
	}
	return b.bench
}

func failedReturnLog(t *testing.T) *bench {
	b := awayBench(t, homeIsJoe)
	b.must(returnTo(joe), &ReportPort{testBot, 1, 80})
	b.must(&ReportUse{ConsumerRef: theWorker, ID: 1, Version: b.worker().Version, For: "a menu", Until: 9})
	b.must(b.quietMoment(1), raise(1, CopyGone), crash(3, true))
	return b
}

func refusedMoveLog(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(&Grant{Bot: testBot, Shard: shard0, Epoch: 1, To: mike, Why: WhyHandoff, From: joe})
	b.must(&ReturnShard{Bot: testBot, Shard: shard0, Epoch: 2, To: joe})
	return b
}

// countedSessionLog has a bot that lacks shard 0, so that another shard tells its clients of the bot's own events.
func countedSessionLog(t *testing.T) *bench {
	b := newBench(t)
	b.must(
		&Init{ClusterID: "c"}, &Rules{N: KnownRules}, &Up{Node: joe}, &Configure{Bot: testBot, Config: []byte(`{}`)},
		&Layout{Bot: testBot, Total: 2, From: 1, To: 1}, &Grant{Bot: testBot, Shard: shard1, To: joe},
		&Ready{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{"user":{"id":"9"}}`)},
		&PutClientKey{Bot: testBot, Key: webKey}, opened("a", joe),
		&Events{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s", Prev: 1, Evs: []Event{message(2, 40)}},
		&BeginClient{Bot: testBot, SID: "a", Attach: 1, Number: 3, Pos: 1},
	)
	return b
}
