//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// proc is the process of a node, or of a library's bot.
type proc struct {
	*testproc.Proc
	options testproc.Options

	id, http, addr, dir string
	dial                func(ctx context.Context, network, address string) (net.Conn, error) // nil on loopback
	client              *http.Client                                                         // of its admin API
}

func (p *proc) start() (err error) {
	p.client = &http.Client{Transport: &http.Transport{DialContext: p.dial, DisableKeepAlives: true}}
	p.Proc, err = testproc.Start(p.options)
	return err
}

// ask sends a request to a node's admin API, and returns the answer's body.
func (p *proc) ask(limit time.Duration, method, path, body string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.http+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	answer, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, res.Status, answer)
	}
	return answer, err
}

// metrics is the text of a node's /metrics.
type metrics string

// metrics is empty if the node doesn't answer.
func (p *proc) metrics() metrics {
	text, _ := p.ask(10*time.Second, http.MethodGet, "/metrics", "")
	return metrics(text)
}

// sum adds the series of a metric whose labels contain a text.
func (m metrics) sum(name, label string) (total float64) {
	for line := range strings.Lines(string(m)) {
		rest, found := strings.CutPrefix(line, name)
		if found && strings.IndexAny(rest, " {") == 0 && strings.Contains(rest, label) {
			value, _ := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
			total += value
		}
	}
	return total
}

// cpuOf returns the CPU time that a process has used. Its clock counts nanoseconds (clock_getcpuclockid(3)), where
// /proc counts hundredths of a second.
func cpuOf(pid int) time.Duration {
	const schedulerClock = 2
	var used unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|schedulerClock), &used) != nil {
		return 0
	}
	return time.Duration(used.Nano())
}

// cpuBelow returns the CPU time of the processes that one has started and that still run, such as a node's worker.
func cpuBelow(pid int) (total time.Duration) {
	for _, below := range descendantsOf(pid) {
		total += cpuOf(below)
	}
	return total
}

func descendantsOf(pid int) (all []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
	for _, list := range lists {
		children, _ := os.ReadFile(list) // a thread may have ended
		for field := range strings.FieldsSeq(string(children)) {
			child, _ := strconv.Atoi(field)
			all = append(append(all, child), descendantsOf(child)...)
		}
	}
	return all
}

// counter returns a number of one of the process's files in /proc (proc(5)), or 0.
func (p *proc) counter(file, name string) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.PID(), file))
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == name+":" {
			n, _ := strconv.ParseInt(fields[1], 10, 64)
			return n
		}
	}
	return 0
}

// switches returns how often the process's threads have left a processor.
func (p *proc) switches() (total int64) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.PID())) // the process may have ended
	for _, thread := range threads {
		status := "task/" + thread.Name() + "/status"
		total += p.counter(status, "voluntary_ctxt_switches") + p.counter(status, "nonvoluntary_ctxt_switches")
	}
	return total
}

// kernelTime returns the part of the process's CPU time that was spent in the kernel.
func (p *proc) kernelTime() time.Duration {
	const (
		stime = 12 // the index among the fields after the program's name: proc_pid_stat(5)
		tick  = 10 * time.Millisecond
	)
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID())) // the process may have ended
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) <= stime {
		return 0
	}
	ticks, _ := strconv.ParseInt(fields[stime], 10, 64)
	return time.Duration(ticks) * tick
}

// rss returns the resident memory in bytes.
func (p *proc) rss() int64 { return p.counter("status", "VmRSS") * 1024 }

// peak returns the most resident memory that the process has had.
func (p *proc) peak() int64 { return p.counter("status", "VmHWM") * 1024 }

// forgetPeak sets the peak to the present resident memory: see proc_pid_clear_refs(5).
func (p *proc) forgetPeak() error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.PID()), []byte("5"), 0)
}

// settled returns the resident memory once it no longer falls: the runtime gives memory back little by little.
func (p *proc) settled(ctx context.Context) int64 {
	low := p.rss()
	same := 0 // the seconds for which low hasn't fallen
	for {
		if pause(ctx, time.Second) != nil {
			return low
		}
		if now := p.rss(); now < low-low/100 {
			low = now
			same = 0
			continue
		}
		same++
		if same == 20 {
			return low
		}
	}
}

// pause lets time pass, unless ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
