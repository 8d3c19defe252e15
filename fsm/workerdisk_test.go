package fsm

import "testing"

func fullDisk(node NodeRef) *ReportDisk { return &ReportDisk{Bot: testBot, Node: node, IsFull: true} }

func noDiscord(node NodeRef) *ReportDiscord { return &ReportDiscord{Node: node, IsLacking: true} }

func hasWritten(node NodeRef, files ...string) *ReportFolder {
	return &ReportFolder{Bot: testBot, Node: node, Folder: Folder{StateFiles: files}}
}

func TestWorkerLeavesAFullDiskOnlyForABetterOne(t *testing.T) {
	const stays, leaves = "1 active", "1 active, 2 starting"
	inSharedFolder := hasWritten(joe, "bot.db") // other nodes may then start the bot
	inSharedFolder.IsShared = true
	for name, tc := range map[string]struct {
		commands []Command
		want     string
	}{
		"there is room":         {nil, stays},
		"its disk is full":      {[]Command{fullDisk(joe)}, leaves},
		"another disk is full":  {[]Command{fullDisk(mike)}, stays},
		"all disks are full":    {[]Command{fullDisk(mike), fullDisk(joe)}, stays},
		"no other node offers":  {[]Command{raise(2, CopyGone), fullDisk(joe)}, stays},
		"its data is only here": {[]Command{hasWritten(joe, "bot.db"), fullDisk(joe)}, stays},
		"its folder is shared":  {[]Command{inSharedFolder, fullDisk(joe)}, stays},
		"it only has a .env":    {[]Command{hasWritten(joe, ".env"), fullDisk(joe)}, leaves},

		"it lacks Discord":          {[]Command{noDiscord(joe)}, leaves},
		"all lack Discord":          {[]Command{noDiscord(mike), noDiscord(joe)}, stays},
		"room, but no Discord":      {[]Command{noDiscord(mike), fullDisk(joe)}, stays},
		"Discord, but no room":      {[]Command{fullDisk(mike), noDiscord(joe)}, leaves},
		"no Discord, but its data":  {[]Command{hasWritten(joe, "bot.db"), noDiscord(joe)}, stays},
		"the other has it back too": {[]Command{noDiscord(mike), noDiscord(joe), &ReportDiscord{Node: mike}}, leaves},
	} {
		t.Run(name, func(t *testing.T) {
			b := plainBench(t)
			b.must(append([]Command{offer(3, joe)}, tc.commands...)...)
			b.throughSnapshot()
			b.wantStarted(tc.want)
		})
	}
}

func TestFilesLeaveAFullDiskWithTheWorker(t *testing.T) {
	b := filesBench(t)
	b.must(offer(3, joe), fullDisk(joe))
	b.wantStarted("1 draining")
	b.must(raise(1, CopyGone))
	b.wantStarted("2 starting")
}

// The program works only at joe, where its database is.
func TestWorkerThatFailsElsewhereReturnsToAFullDisk(t *testing.T) {
	b := workerBench(t, "")
	b.must(&Up{Node: robert}, setUp(joe, WorkerSetup{}), setUp(mike, WorkerSetup{}), setUp(robert, WorkerSetup{}))
	b.must(exclusiveOffer(1, joe), raise(1, CopyReady))
	b.must(exclusiveOffer(2, mike), exclusiveOffer(3, robert), exclusiveOffer(4, joe), fullDisk(joe), raise(1, CopyGone))
	b.wantStarted("2 starting")
	b.must(crash(2, true), exclusiveOffer(5, mike))
	b.wantStarted("3 starting")
	b.must(crash(3, true), raise(4, CopyReady), exclusiveOffer(6, robert), fullDisk(joe))
	b.throughSnapshot()
	b.wantStarted("4 active")
	b.must(&ReportDisk{Bot: testBot, Node: joe}, fullDisk(joe))
	b.wantStarted("4 draining")
}

func TestNoFailBackToAFullDisk(t *testing.T) {
	b := workerBench(t, `,"placement":"prefer:joe","failback":true`)
	b.must(setUp(joe, WorkerSetup{}), setUp(mike, WorkerSetup{}), fullDisk(joe))
	b.must(offer(1, mike), raise(1, CopyReady), offer(2, mike), offer(3, joe))
	b.wantCode(Old, returnTo(joe))
	b.must(&ReportDisk{Bot: testBot, Node: joe}, returnTo(joe), b.quietMoment(1))
	b.wantStarted("1 active, 3 starting")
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
			b.wantActive(placeOfCopy, tc.before)
			if len(tc.folders.Paths) > 0 {
				b.must(b.claim(joe, 11, ""))
				b.must(b.writes(ToFiles, firstFiles)...)
			}
			b.crashPart(labelOf(b.bot().workerParts()[1]))
			b.eachCopy(b.advance) // that part is starting
			b.must(fullDisk(joe))
			b.wantActive(placeOfCopy, tc.after)
		})
	}
}
