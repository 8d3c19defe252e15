package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/botnode/botnode/discord"
)

// partsModel changes a worker's parts at random, while events come.
type partsModel struct {
	*partsBench
	*rand.Rand
	// guilds has the guild of each event that came after the worker's first login.
	guilds map[uint64]discord.Snowflake
}

// TestEventsThroughAnyChangeOfParts: an event has one owner at most, runs once, and is finished only if a copy has
// finished it or it is counted as lost. When the changes end, all events get finished.
func TestEventsThroughAnyChangeOfParts(t *testing.T) {
	seeds := uint64(1000)
	if testing.Short() {
		seeds = 60
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &partsModel{Rand: rand.New(rand.NewPCG(seed, 0)), guilds: map[uint64]discord.Snowflake{}}
			m.partsBench = newPartsBench(t, m.anySetting(), m.anyChildren(), emptyFolder)
			m.Strict = false // a digest from scratch after each command would take most of the time
			m.settle()
			for range 150 {
				m.step()
				m.check()
			}
			m.checkReplica()
			m.checkRecovery()
		})
	}
}

func (m *partsModel) anySetting() string {
	return []string{"", "", "", PartsOfManager, PartsOfManager, PartsOfManager, "2", "3", "2/4"}[m.IntN(9)]
}

func (m *partsModel) anyChildren() string {
	return []string{"", "1", "2", "3", "2/4", "4", "2/3"}[m.IntN(7)]
}

func (m *partsModel) coin() bool { return m.IntN(2) == 0 }

func (m *partsModel) step() {
	switch what := m.IntN(20); {
	case what < 5:
		m.addEvent()
	case what < 9:
		m.supervise(m.nodes[m.IntN(len(m.nodes))])
	case what < 15:
		m.someCopies(2, m.advance)
	case what < 17:
		m.someCopies(2, func(c *Consumer, cp Copy) { m.work(c, cp, m.coin) })
	case what < 18:
		m.someCopies(6, m.crashCopy)
	default:
		m.change()
	}
}

func (m *partsModel) someCopies(oneIn int, f func(*Consumer, Copy)) {
	m.eachCopy(func(c *Consumer, cp Copy) {
		if m.IntN(oneIn) == 0 {
			f(c, cp)
		}
	})
}

func (m *partsModel) addEvent() {
	guild := discord.Snowflake(m.IntN(12)<<22 + 40)
	sh := m.shard(shard0)
	m.must(events(sh.Epoch, sh.C, message(sh.C+1, guild)))
	m.guilds[m.bot().LastPos] = guild
}

func (m *partsModel) crashCopy(c *Consumer, cp Copy) {
	state := []CopyState{CopyStopping, CopyGone}[m.IntN(2)]
	m.propose(&UpdateCopy{ConsumerRef: refOf(c), ID: cp.ID, State: state, Why: "killed", Failed: m.coin()})
}

func (m *partsModel) change() {
	switch m.IntN(9) {
	case 0, 1:
		m.configure(m.anySetting())
	case 2, 3:
		m.wantedChildren, _ = ParseRanges(m.anyChildren())
		m.restartAll()
	case 4:
		m.deploy()
	case 5:
		m.judge("failure"[:m.IntN(2)])
	case 6:
		node := m.nodes[1+m.IntN(len(m.nodes)-1)] // the first node has the shard
		m.down(node)
		m.up(NodeRef{ID: node.ID, Inc: node.Inc + 1})
	case 7:
		m.someCopies(1, m.reportQuiet)
	case 8:
		if stop := m.worker().Stop; stop.InForce {
			m.propose(resumeWorker(stop.Rev))
		} else if m.coin() {
			m.propose(stopWorker(stop.Rev))
		}
	}
}

func (m *partsModel) check() {
	b := m.bot()
	var skipped uint64
	for pos, guild := range m.guilds {
		switch isAwaited := b.WorkerAwaits(guild, pos); {
		case isAwaited && (m.ran[pos] || !b.HasFrom(pos) || !b.Awaited(pos)):
			m.t.Fatalf("event %d is awaited, but has run or isn't kept\n%s", pos, m.describe())
		case isAwaited && m.owners(guild, pos) > 1:
			m.t.Fatalf("event %d has several owners\n%s", pos, m.describe())
		case !isAwaited && !m.ran[pos]:
			skipped++
		}
	}
	if whole, _ := b.WholeWorker(); whole.Lost != skipped {
		m.t.Fatalf("%d events are finished without a run, and %d count as lost\n%s", skipped, whole.Lost, m.describe())
	}
}

func (m *partsModel) owners(guild discord.Snowflake, pos uint64) (owners int) {
	for _, c := range m.bot().ofWorker {
		if owner, isOwned := c.Copy(c.Owner(pos)); isOwned && !owner.IsManager && c.Shards.HasGuild(guild) {
			owners++
		}
	}
	return owners
}

// checkReplica applies the same log to a machine that is restored from its own snapshot now and then.
func (m *partsModel) checkReplica() {
	replica := newBench(m.t)
	replica.Strict = false
	for i, entry := range m.log {
		if replica.entry(entry); i%100 == 99 {
			replica.throughSnapshot()
		}
	}
	if replica.state.Digest() != m.state.Digest() {
		m.t.Fatal("a replica has come to another state")
	}
}

func (m *partsModel) checkRecovery() {
	if stop := m.worker().Stop; stop.InForce {
		m.must(resumeWorker(stop.Rev))
	}
	for m.settle(); m.judge(""); {
		m.settle()
	}
	m.check()
	if r, _ := m.bot().Releases.Get(m.bot().Releases.Current); r.State == ReleaseStarting {
		m.t.Fatalf("release %d never ends its start\n%s", r.Number, m.describe())
	}
	for _, c := range m.bot().ofWorker {
		_, isActive := c.Active()
		keepsEvents := c.Begun && c.Watermark() < m.bot().LastPos
		if keepsEvents || m.bot().AwaitsTurn(c) || (c.IsPart() && !isActive) {
			m.t.Fatalf("%s is left behind\n%s", c.Name, m.describe())
		}
	}
}
