//go:build unix

package scenario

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
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// silenceWithin is how far a reported silence may be from the ledger's: a silent node is timed to 0.1 s, the start of
// an outage to 0.45 s, and the ledger also counts the handlers' time and the interval between pings.
const silenceWithin = 600 * time.Millisecond

// TestSilencesAreWhatUsersHad: the status, the timeline and the metrics show one figure for a shard's silence, and the
// ledger of the simulated Discord has the same between two answers.
func TestSilencesAreWhatUsersHad(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(3))
		c.Three()

		leader := c.Leader()
		silent := c.Other(leader)
		c.checkSilence("a silent follower", silent, func(moved func()) {
			c.silenceUntilTakeOver(silent)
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
		had := c.checkSilence("all nodes down", leader, func(moved func()) {
			killed = time.Now()
			c.RestartAll(3 * time.Second)
			moved()
		})
		down := c.happened(c.Leader(), "the outage", func(h api.Happening) bool {
			return h.Kind == api.HappenedDown && h.AtMS > killed.UnixMilli()
		})
		from, to := time.UnixMilli(down.SinceMS), time.UnixMilli(down.AtMS)
		if from.Sub(killed).Abs() > silenceWithin || to.Sub(killed) < 3*time.Second ||
			to.Sub(killed) > had.Worst+silenceWithin {
			t.Errorf("down from %v to %v; all were killed at %v, and nobody answered for %v", from, to, killed,
				had.Worst)
		}
	})
}

// silenceUntilTakeOver silences a node until it has lost its shards.
func (c *cluster) silenceUntilTakeOver(id string) {
	c.T.Helper()
	witness := c.Other(id)
	defer c.silence(id)()
	wait.For(c.T, id+" has lost its shards", func() error {
		st, err := c.StatusAt(witness)
		owns := slices.ContainsFunc(st.Shards, func(s api.Shard) bool { return s.Owner == id })
		return errors.Join(err, wait.That(!owns, "it still has one"))
	})
}

// checkSilence has a node fail under load, and compares what is said of its shard's silence with the ledger. fail calls
// moved to wait for the shard's failover.
func (c *cluster) checkSilence(what, victim string, fail func(moved func())) testcluster.Round {
	c.T.Helper()
	shard := c.ShardOf(victim)
	var got api.Shard
	var metrics string
	var began, failed time.Time
	had := c.While(func() {
		began = time.Now()
		fail(func() {
			failed = time.Now()
			wait.For(c.T, "the shard has failed over", func() error {
				shards := c.Status().Shards
				i := slices.IndexFunc(shards, func(s api.Shard) bool {
					last := s.LastTakeover
					return s.ID == shard && last != nil && last.Kind == "failover" && last.At.After(began)
				})
				if i < 0 {
					return wait.ErrNotYet
				}
				got = shards[i]
				return nil
			})
			metrics = c.Get(got.Owner, "/metrics")
		})
	})
	last := got.LastTakeover
	gap := time.Duration(last.GapMS * float64(time.Millisecond))
	c.T.Logf("FIGURE %s: the status says %v, the ledger %v", what, gap, had.Worst)
	if (gap - had.Worst).Abs() > silenceWithin {
		c.T.Errorf("%s: the status says %v, and users had %v", what, gap, had.Worst)
	}
	if least := last.At.Sub(failed) - 10*time.Millisecond; gap < least {
		c.T.Errorf("%s: the status says %v, and the shard went live over %v after the fault", what, gap, least)
	}
	h := c.happened(got.Owner, "the take-over", func(h api.Happening) bool {
		return h.Kind == api.HappenedTakeover && slices.Contains(h.Shards, shard) && h.AtMS >= began.UnixMilli()
	})
	if h.SilenceMS < last.GapMS-1 || len(h.Shards) == 1 && h.SilenceMS > last.GapMS+1 {
		c.T.Errorf("%s: the timeline says %v ms, and the status %v", what, h.SilenceMS, last.GapMS)
	}
	series := regexp.MustCompile(fmt.Sprintf(`botnode_shard_takeover_gap_seconds\{.*shard="%d".*\} (\S+)`, shard))
	if m := series.FindStringSubmatch(metrics); m == nil || m[1] != strconv.FormatFloat(last.GapMS/1000, 'g', -1, 64) {
		c.T.Errorf("%s: the metrics say %q, and the status %v ms", what, m, last.GapMS)
	}
	return had
}

// happened waits until a node's timeline has a happening, and returns the newest such.
func (c *cluster) happened(id, what string, is func(api.Happening) bool) (found api.Happening) {
	c.T.Helper()
	wait.For(c.T, "the timeline has "+what, func() error {
		var v api.Overview
		if err := c.Request(http.MethodGet, id, "/v1/overview", nil, &v); err != nil {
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
