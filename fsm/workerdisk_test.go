package fsm

import "testing"

func fullDisk(node NodeRef) *ReportDisk { return &ReportDisk{Bot: testBot, Node: node, IsFull: true} }

func hasWritten(node NodeRef, files ...string) *ReportFolder {
	return &ReportFolder{Bot: testBot, Node: node, Folder: Folder{StateFiles: files}}
}

func TestWorkerLeavesAFullDiskOnlyForABetterOne(t *testing.T) {
	for name, tc := range map[string]struct {
		commands []Command
		leaves   bool
	}{
		"there is room":         {nil, false},
		"its disk is full":      {[]Command{fullDisk(joe)}, true},
		"another disk is full":  {[]Command{fullDisk(mike)}, false},
		"all disks are full":    {[]Command{fullDisk(joe), fullDisk(mike)}, false},
		"it has room again":     {[]Command{fullDisk(joe), &ReportDisk{Bot: testBot, Node: joe}}, false},
		"its data is only here": {[]Command{fullDisk(joe), hasWritten(joe, "bot.db")}, false},
		"it only has a .env":    {[]Command{fullDisk(joe), hasWritten(joe, ".env")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := plainBench(t)
			b.must(append(tc.commands, offer(3, joe))...)
			b.throughSnapshot()
			if got := b.state.CanLeaveFullDisk(theWorker); got != tc.leaves {
				t.Errorf("it leaves: %t", got)
			}
			b.must(raise(1, CopyGone))
			b.wantStarted(map[bool]string{true: "2 starting", false: "3 starting"}[tc.leaves])
		})
	}
}

func TestRestartTakesTheFilesOffAFullDisk(t *testing.T) {
	b := filesBench(t)
	b.must(offer(3, joe), fullDisk(joe), &RestartConsumer{ConsumerRef: theWorker, Version: 1})
	b.wantStarted("1 draining")
	b.must(raise(1, CopyGone))
	b.wantStarted("2 starting")
}

func TestNoFailBackToAFullDisk(t *testing.T) {
	b := workerBench(t, `,"placement":"prefer:joe","failback":true`)
	b.must(setUp(joe, WorkerSetup{}), setUp(mike, WorkerSetup{}), fullDisk(joe))
	b.must(offer(1, mike), raise(1, CopyReady), offer(2, mike), offer(3, joe))
	b.wantStarted("1 active")
	b.must(&ReportDisk{Bot: testBot, Node: joe})
	b.wantStarted("1 active, 3 starting")
}

// drainAt does what a node with a full disk does.
func (b *partsBench) drainAt(node NodeRef) {
	b.eachCopy(func(c *Consumer, cp Copy) {
		if cp.Node == node && b.state.CanLeaveFullDisk(refOf(c)) {
			b.propose(&UpdateCopy{ConsumerRef: refOf(c), ID: cp.ID, State: CopyDraining})
		}
	})
}

func TestPartsLeaveAFullDisk(t *testing.T) {
	for name, tc := range map[string]struct {
		folders       WorkerSetup
		before, after string
	}{
		"spread out": {emptyFolder, "joe mike robert", "mike mike robert"},
		"with files": {deploysWithFiles, "joe joe joe", "mike mike mike"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newPartsBench(t, "3", "", tc.folders)
			b.offersAreExclusive = true
			b.wantActive(placeOfCopy, tc.before)
			if len(tc.folders.Paths) > 0 {
				b.must(b.claim(joe, 11, ""))
				b.must(b.parts(ToFiles, firstFiles)...)
			}
			b.must(fullDisk(joe))
			b.drainAt(joe)
			b.wantActive(placeOfCopy, tc.after)
		})
	}
}
