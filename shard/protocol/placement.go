package protocol

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/botnode/botnode/internal/base/rendezvous"
)

// Target is a node that may get shards.
type Target struct {
	ID string
	// Weight is its share relative to the others in its group. A node of weight
	// 0 gets a shard only where no other node can have it.
	Weight float64
	// Room bounds its shards of this bot; negative for no bound.
	Room int
	// Group orders the nodes by preference, the lowest first.
	Group int
}

// Assignment is a shard with its current node and the node that an operator has pinned it to. Either may be "".
type Assignment struct {
	Bot   string
	Index uint32
	Node  string
	Pin   string
}

// unbounded stands for the room of a node without a bound.
const unbounded = math.MaxInt32

// Assign assigns shards to nodes. It returns a node id for each element of shards, in the same order, or "" if no
// target has room.
//
// A pinned shard goes to its node. The other shards go to the first group with room; with keep, they stay in their
// current group as long as that group has room. Within a group a shard stays where it is as long as its node has no
// more than its share. The rest go, by rendezvous hashing, to targets below their share. So a node that leaves moves
// only its own shards, and a node that joins takes only enough to even the load.
func Assign(shards []Assignment, targets []Target, keep bool) []string {
	p := &assigner{shards: shards, out: make([]string, len(shards)), load: make(map[string]int)}
	p.group(targets)
	p.pinned()
	for i, members := range p.assign(keep) {
		p.spread(p.levels[i], members)
	}
	return p.out
}

// assigner is the state of one call of Assign.
type assigner struct {
	shards  []Assignment
	out     []string
	load    map[string]int // shards that are placed on a node so far
	levels  [][]Target     // targets by level, best level first; all have a positive weight
	idle    []bool         // by level: its targets had weight 0, while other targets have a weight
	levelOf map[string]int // the level of a target
}

// group sorts the targets into levels by preference. Targets of weight 0 come after all others, unless no target has
// a weight.
func (p *assigner) group(targets []Target) {
	targets = slices.Clone(targets)
	weighty := slices.ContainsFunc(targets, func(t Target) bool { return t.Weight > 0 })
	p.levelOf = make(map[string]int, len(targets))
	slices.SortFunc(targets, func(a, b Target) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ID, b.ID))
	})
	for _, idle := range []bool{false, true} {
		group := 0
		first := true
		for _, t := range targets {
			weightless := weighty && t.Weight <= 0
			if weightless != idle {
				continue
			}
			if first || t.Group != group {
				p.levels = append(p.levels, nil)
				p.idle = append(p.idle, idle)
			}
			group = t.Group
			first = false
			p.join(len(p.levels)-1, t)
		}
	}
}

// join puts a target into a level.
func (p *assigner) join(level int, t Target) {
	if t.Room < 0 {
		t.Room = unbounded
	}
	if t.Weight <= 0 {
		t.Weight = 1 // all targets of this level have weight 0, so they share equally
	}
	p.levels[level] = append(p.levels[level], t)
	p.levelOf[t.ID] = level
}

// put places a shard.
func (p *assigner) put(i int, id string) {
	p.out[i] = id
	p.load[id]++
}

// pinned places the shards that are pinned to a target with room. Shards that are already on their node go first.
func (p *assigner) pinned() {
	for _, there := range []bool{true, false} {
		for i, sh := range p.shards {
			level, ok := p.levelOf[sh.Pin]
			if !ok || (sh.Node == sh.Pin) != there {
				continue
			}
			for _, t := range p.levels[level] {
				if t.ID == sh.Pin && p.load[t.ID] < t.Room {
					p.put(i, t.ID)
				}
			}
		}
	}
}

// assign divides the shards that aren't placed yet among the levels. It returns, for each level, the indexes of its
// shards.
func (p *assigner) assign(keep bool) [][]int {
	out := make([][]int, len(p.levels))
	room := make([]int, len(p.levels))
	for l, level := range p.levels {
		for _, t := range level {
			room[l] += t.Room - p.load[t.ID]
		}
	}
	taken := make([]bool, len(p.shards))
	fill := func(l int, want func(Assignment) bool) {
		for i, sh := range p.shards {
			if p.out[i] == "" && !taken[i] && len(out[l]) < room[l] && want(sh) {
				taken[i] = true
				out[l] = append(out[l], i)
			}
		}
	}
	at := func(l int) func(Assignment) bool {
		return func(sh Assignment) bool {
			h, ok := p.levelOf[sh.Node]
			return ok && h == l
		}
	}
	if keep {
		for l := range p.levels {
			if !p.idle[l] {
				fill(l, at(l))
			}
		}
	}
	for l := range p.levels {
		// A level takes first its own shards, then shards that are on no target, then those of other levels.
		fill(l, at(l))
		fill(l, func(sh Assignment) bool {
			_, onTarget := p.levelOf[sh.Node]
			return !onTarget
		})
		fill(l, func(Assignment) bool { return true })
	}
	return out
}

// spread places a level's shards on its targets.
func (p *assigner) spread(level []Target, members []int) {
	has := make(map[string]int, len(level))
	for _, t := range level {
		has[t.ID] = p.load[t.ID]
	}
	for _, i := range members {
		has[p.shards[i].Node]++
	}
	share := shares(len(members), level, p.load, has)
	for _, i := range members {
		if id := p.shards[i].Node; p.load[id] < share[id] {
			p.put(i, id)
		}
	}
	for _, i := range members {
		if p.out[i] == "" {
			p.put(i, bestTarget(p.shards[i], level, share, p.load))
		}
	}
}

// shares splits n shards over a level's targets by weight. A target with more pinned shards than its share gets only
// those. A target without room for its share gets what it has room for. The others divide the rest: each gets the
// integer part of its share, and the remaining shards go out one by one. They go first to targets that already have
// more than their integer part, to avoid needless moves, then by largest remainder, then by id.
func shares(n int, level []Target, pinned, has map[string]int) map[string]int {
	out := make(map[string]int, len(level))
	for _, t := range level {
		n += pinned[t.ID]
	}
	want, open := idealShares(n, level, pinned)
	left := n
	for _, t := range level {
		out[t.ID] = int(want[t.ID] + 1e-9)
		left -= out[t.ID]
	}
	more := make(map[string]bool, len(open))
	remainder := make(map[string]float64, len(open))
	for _, t := range open {
		more[t.ID] = has[t.ID] > out[t.ID]
		remainder[t.ID] = want[t.ID] - float64(out[t.ID])
	}
	slices.SortFunc(open, func(a, b Target) int {
		if more[a.ID] != more[b.ID] {
			if more[a.ID] {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(remainder[b.ID], remainder[a.ID]), cmp.Compare(a.ID, b.ID))
	})
	for _, t := range open {
		if left > 0 && out[t.ID] < t.Room {
			out[t.ID]++
			left--
		}
	}
	return out
}

// idealShares returns each target's fractional share of n shards, pinned ones included, clamped between its pinned
// shards and its room. open lists the targets whose share was not clamped.
func idealShares(n int, level []Target, pinned map[string]int) (want map[string]float64, open []Target) {
	want = make(map[string]float64, len(level))
	open = slices.Clone(level)
	left := float64(n)
	for len(open) > 0 {
		var total, off float64
		for _, t := range open {
			total += t.Weight
		}
		for _, t := range open {
			w := left * t.Weight / total
			want[t.ID] = min(max(w, float64(pinned[t.ID])), float64(t.Room))
			off += want[t.ID] - w
		}
		// off is positive if clamping has added shards, and negative if it has removed some. The targets that were
		// clamped in that direction keep their bound. The others share the rest in the next round.
		keepRaised := off > -1e-9
		keepLowered := off < 1e-9
		var stay []Target
		for _, t := range open {
			w := left * t.Weight / total
			if keepRaised && want[t.ID] > w+1e-9 {
				continue
			}
			if keepLowered && want[t.ID] < w-1e-9 {
				continue
			}
			stay = append(stay, t)
		}
		if len(stay) == len(open) {
			return want, open
		}
		for _, t := range open {
			if !slices.ContainsFunc(stay, func(s Target) bool { return s.ID == t.ID }) {
				left -= want[t.ID]
			}
		}
		open = stay
	}
	return want, open
}

// bestTarget returns the target below its share that scores highest.
func bestTarget(sh Assignment, targets []Target, share, load map[string]int) string {
	var best string
	var bestScore uint64
	for _, t := range targets {
		if load[t.ID] >= share[t.ID] {
			continue
		}
		score := rendezvousScore(t.ID, sh)
		winsTie := score == bestScore && t.ID < best
		if best == "" || score > bestScore || winsTie {
			best = t.ID
			bestScore = score
		}
	}
	return best
}

func rendezvousScore(node string, sh Assignment) uint64 {
	key := append(make([]byte, 0, 32), sh.Bot...)
	return rendezvous.Score(node, binary.BigEndian.AppendUint32(append(key, 0), sh.Index))
}
