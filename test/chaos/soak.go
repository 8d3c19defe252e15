//go:build unix

package chaos

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
)

// soakEvery is how often resources are looked at.
const soakEvery = 5 * time.Second

// use is the resources that a process uses at one time.
type use struct {
	pid                     int
	at                      time.Duration
	goroutines, files, heap float64
	anonymous               float64 // bytes; see anonymousMemory
}

// soak watches the resources that the nodes' processes use during a long run, to find leaks.
type soak struct {
	r *run

	mu   sync.Mutex // guards uses
	uses map[string][]use
}

// sample looks at all nodes again and again, until ctx ends.
func (s *soak) sample(ctx context.Context) {
	s.uses = map[string][]use{}
	for sleep(ctx.Done(), soakEvery) {
		for _, n := range s.r.cluster.nodes {
			u, err := n.use(ctx)
			if err != nil {
				continue // stopped, or down
			}
			u.at = time.Since(s.r.started)
			s.mu.Lock()
			s.uses[n.ID] = append(s.uses[n.ID], u)
			s.mu.Unlock()
		}
	}
}

// use asks the kernel and the node itself.
func (n *node) use(ctx context.Context) (u use, err error) {
	pid := n.proc().PID()
	u.pid = pid
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return u, err
	}
	u.files = float64(len(files))
	if u.anonymous, err = anonymousMemory(pid); err != nil {
		return u, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	profile, err := n.get(ctx, "/v1/debug/pprof/goroutine?debug=1")
	if err != nil {
		return u, err
	}
	u.goroutines = float64(goroutinesOutsideOfThePool(profile))
	metrics, err := n.get(ctx, "/metrics")
	if err != nil {
		return u, err
	}
	u.heap, err = numberAfter(metrics, "\ngo_memstats_heap_inuse_bytes ")
	return u, err
}

// goroutineGroup matches the goroutines of a profile that have the same stack: their number, and their innermost frame.
var goroutineGroup = regexp.MustCompile(`(?m)^(\d+) @.*\n(.*)`)

// goroutinesOutsideOfThePool counts a profile's goroutines, without the idle executors that package shard keeps for
// handlers. That pool fills at a node's first large burst, which may come at any time of a run.
func goroutinesOutsideOfThePool(profile string) int {
	const poolSize = 256
	all := 0
	idle := 0
	for _, group := range goroutineGroup.FindAllStringSubmatch(profile, -1) {
		n, _ := strconv.Atoi(group[1]) // it is digits
		all += n
		if strings.Contains(group[2], "shard/executors.go") {
			idle += n
		}
	}
	return all - min(idle, poolSize)
}

// anonymousMemory returns the bytes of a process's resident memory that no file backs. The pages of a mapped file, such
// as bbolt's, are no leak: the kernel takes them back when memory is short.
func anonymousMemory(pid int) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	kibibytes, err := numberAfter(string(status), "\nRssAnon:")
	return kibibytes * 1024, err
}

func numberAfter(text, name string) (number float64, err error) {
	_, rest, _ := strings.Cut(text, name)
	_, err = fmt.Sscan(rest, &number)
	return number, err
}

// get returns the text at a path of the node's HTTP server.
func (n *node) get(ctx context.Context, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.client.BaseURL+path, nil)
	if err != nil {
		return "", err
	}
	res, err := n.client.HTTP.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK {
		return "", fmt.Errorf("GET %s: %s", path, res.Status)
	}
	text, err := io.ReadAll(res.Body)
	return string(text), err
}

// shortSoak is how long a run must be for its memory to be judged. In a shorter one, the nodes' bounded buffers are
// still filling.
const shortSoak = 10 * time.Minute

// retainedInSoak returns the retain_bytes of a soak. The events that are kept for readers have to reach that bound in
// the first quarter of the run, or they would look like a leak. So only a soak of an hour has the whole default.
func retainedInSoak(length time.Duration) int64 {
	return int64(float64(fsm.DefaultConfig().RetainBytes) * min(length.Hours(), 1))
}

// judge compares each process's lowest use in the second quarter of the run with its lowest use in the last quarter. A
// peak leaves the lowest use alone, while a leak raises it.
func (s *soak) judge() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.uses) < s.r.o.nodes {
		s.r.violate("only %d of %d nodes could be measured", len(s.uses), s.r.o.nodes)
	}
	for id, uses := range s.uses {
		for _, x := range []struct {
			what          string
			of            func(use) float64
			times, beside float64 // the use may grow by this factor, plus this amount
			long          bool
		}{
			{"goroutines", func(u use) float64 { return u.goroutines }, 1.1, 20, false},
			{"files", func(u use) float64 { return u.files }, 1.1, 10, false},
			{"heap bytes", func(u use) float64 { return u.heap }, 1.3, 32 << 20, true},
			{"anonymous bytes", func(u use) float64 { return u.anonymous }, 1.3, 48 << 20, true},
		} {
			low := lows(uses, s.r.o.length, x.of)
			s.r.o.logf("SOAK %s: %s, least of each eighth: %.0f", id, x.what, low)
			early := min(low[2], low[3])
			late := min(low[6], low[7])
			isJudged := !x.long || s.r.o.length >= shortSoak
			if isJudged && late > early*x.times+x.beside {
				s.r.violate("%s: %s grow: at least %.0f in the second quarter, %.0f in the last",
					id, x.what, early, late)
			}
		}
	}
}

// lows returns the lowest value in each eighth of the run, for the node's last process. The value is 0 for an eighth in
// which that process has no sample.
func lows(uses []use, length time.Duration, of func(use) float64) (low [8]float64) {
	pid := uses[len(uses)-1].pid
	for _, u := range uses {
		i := min(int(u.at*8/length), 7)
		v := of(u)
		isLowest := low[i] == 0 || v < low[i]
		if u.pid == pid && isLowest {
			low[i] = v
		}
	}
	return low
}
