//go:build unix

package integration

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// silenceWithin is how far a reported silence may be from the ledger's: a frozen node is timed to 0.1 s, the start of
// an outage to 0.45 s, and the ledger also counts the handlers' time and the interval between pings.
const silenceWithin = 600 * time.Millisecond

// TestSilencesAreWhatUsersHad: the status, the timeline and the metrics show one figure for a shard's silence, and the
// ledger of the simulated Discord has the same between two answers.
func TestSilencesAreWhatUsersHad(t *testing.T) {
	c := newCluster(t, fewGuilds(3))
	c.Three()

	leader := c.Leader()
	frozen := slices.DeleteFunc(c.alive(), func(id string) bool { return id == leader })[0]
	c.checkSilence("a frozen follower", frozen, func(moved func()) {
		c.Stop(frozen)
		c.poll("it has lost its shard", patience, func() error {
			st, err := c.Status(leader)
			owns := slices.ContainsFunc(st.Shards, func(s api.Shard) bool { return s.Owner == frozen })
			return errors.Join(err, yes(!owns, "it still has it"))
		})
		c.Cont(frozen)
		moved()
	})
	c.WaitReady()

	leader = c.Leader()
	c.checkSilence("a killed leader", leader, func(moved func()) {
		c.Kill9(leader)
		moved()
	})
	c.Restart(leader)
	c.WaitReady()

	var killed time.Time
	all := c.alive()
	had := c.checkSilence("all nodes down", leader, func(moved func()) {
		killed = time.Now()
		for _, id := range all {
			c.Kill9(id)
		}
		<-time.After(3 * time.Second)
		for _, id := range all {
			c.Launch(c.nodes[id], c.bin)
		}
		moved()
	})
	down := c.happened(c.Leader(), "the outage", func(h api.Happening) bool {
		return h.Kind == api.HappenedDown && h.AtMS > killed.UnixMilli()
	})
	from, to := time.UnixMilli(down.SinceMS), time.UnixMilli(down.AtMS)
	if from.Sub(killed).Abs() > silenceWithin || to.Sub(killed) < 3*time.Second ||
		to.Sub(killed) > had.worst+silenceWithin {
		t.Errorf("down from %v to %v; all were killed at %v, and nobody answered for %v", from, to, killed, had.worst)
	}
}

// checkSilence has a node fail under load, and compares what is said of its shard's silence with the ledger. fail calls
// moved to wait for the shard's failover.
func (c *cluster) checkSilence(what, victim string, fail func(moved func())) round {
	c.t.Helper()
	shard := c.ShardOf(victim)
	var got api.Shard
	var metrics string
	var began, failed time.Time
	had := c.While(func() {
		began = time.Now()
		fail(func() {
			failed = time.Now()
			c.poll("the shard has failed over", patience, func() error {
				shards := c.status().Shards
				i := slices.IndexFunc(shards, func(s api.Shard) bool {
					last := s.LastTakeover
					return s.ID == shard && last != nil && last.Kind == "failover" && last.At.After(began)
				})
				if i < 0 {
					return errNotYet
				}
				got = shards[i]
				return nil
			})
			metrics = c.metrics(got.Owner)
		})
	})
	last := got.LastTakeover
	gap := time.Duration(last.GapMS * float64(time.Millisecond))
	c.t.Logf("FIGURE %s: the status says %v, the ledger %v", what, gap, had.worst)
	if (gap - had.worst).Abs() > silenceWithin+had.stall {
		c.t.Errorf("%s: the status says %v, and users had %v", what, gap, had.worst)
	}
	if least := last.At.Sub(failed) - had.stall - 10*time.Millisecond; gap < least {
		c.t.Errorf("%s: the status says %v, and the shard went live over %v after the fault", what, gap, least)
	}
	h := c.happened(got.Owner, "the take-over", func(h api.Happening) bool {
		return h.Kind == api.HappenedTakeover && slices.Contains(h.Shards, shard) && h.AtMS >= began.UnixMilli()
	})
	if h.SilenceMS < last.GapMS-1 || len(h.Shards) == 1 && h.SilenceMS > last.GapMS+1 {
		c.t.Errorf("%s: the timeline says %v ms, and the status %v", what, h.SilenceMS, last.GapMS)
	}
	series := regexp.MustCompile(fmt.Sprintf(`botnode_shard_takeover_gap_seconds\{.*shard="%d".*\} (\S+)`, shard))
	if m := series.FindStringSubmatch(metrics); m == nil || m[1] != strconv.FormatFloat(last.GapMS/1000, 'g', -1, 64) {
		c.t.Errorf("%s: the metrics say %q, and the status %v ms", what, m, last.GapMS)
	}
	return had
}

// happened waits until a node's timeline has a happening, and returns the newest such.
func (c *cluster) happened(id, what string, is func(api.Happening) bool) (found api.Happening) {
	c.t.Helper()
	c.poll("the timeline has "+what, 20*time.Second, func() error {
		var v api.Overview
		if err := c.request(http.MethodGet, id, "/v1/overview", nil, &v); err != nil {
			return err
		}
		i := slices.IndexFunc(v.Timeline, is)
		if i < 0 {
			return fmt.Errorf("it has %+v", v.Timeline)
		}
		found = v.Timeline[i]
		return nil
	})
	return found
}
