package story

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

var day = flag.Bool("day", false, "measure searches in a day of 200 events a second, in 2 GB of temporary files")

// traffic makes events of 5,000 guilds, 20,000 channels and a million users, evenly spread, all of them answered.
type traffic struct {
	rand *rand.Rand
	pos  int
}

// scattered returns the n-th id of a kind.
func scattered(first discord.Snowflake, n int) discord.Snowflake {
	return first + discord.Snowflake(uint64(n)*0x9e3779b97f4a7c15>>8)
}

func (tr *traffic) some(d time.Duration) time.Duration {
	return time.Duration(tr.rand.Int64N(int64(d)))
}

// next returns an event's two records.
func (tr *traffic) next() (*Record, *Record) {
	tr.pos++
	ev, channel := message(tr.pos), tr.rand.IntN(20_000)
	ev.At = ev.At.Add(-tr.some(time.Second)).Truncate(time.Millisecond)
	ev.Guild, ev.Channel = scattered(firstGuild, channel/4), scattered(firstChannel, channel)
	ev.User = scattered(firstUser, tr.rand.IntN(1_000_000))
	ev.Message = discord.Snowflake(ev.At.UnixMilli()<<22 | tr.rand.Int64N(1<<22))
	if tr.pos%10 == 0 {
		ev.Name = fmt.Sprint("command", tr.rand.IntN(50))
	}
	r := answered(ev)
	run, req := &r.Runs[0], &r.Runs[0].Requests[0]
	run.Began = ev.At.Add(tr.some(30 * time.Millisecond))
	req.Channel, req.Began = ev.Channel, run.Began.Add(tr.some(time.Millisecond))
	req.Took, req.Waited = tr.some(200*time.Millisecond), tr.some(20*time.Microsecond)
	run.Took = req.Took + tr.some(time.Millisecond)
	return arrival(ev), r
}

func cpuTime() time.Duration {
	var u unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkRecord measures a record's whole way to the disk, in blocks of 200.
func BenchmarkRecord(b *testing.B) {
	s, tr := Open(optionsOf(recordfile.Dir(b.TempDir()))), traffic{rand: rand.New(rand.NewPCG(1, 2))}
	all := make([]*Record, 2000)
	for i := range all {
		_, all[i] = tr.next()
	}
	begun := cpuTime()
	for i := 0; b.Loop(); i++ {
		if s.Record(all[i%len(all)]); i%200 == 0 {
			s.flush()
		}
	}
	b.ReportMetric(float64(cpuTime()-begun)/float64(b.N), "cpu-ns/op")
}

// writeDay records the 24 hours before now, and returns an event of the first hour.
func writeDay(t *testing.T, o Options) (early Event) {
	now := time.Now()
	synctest.Test(t, func(*testing.T) {
		time.Sleep(time.Until(now.Add(-24 * time.Hour)))
		s, tr := Open(o), traffic{rand: rand.New(rand.NewPCG(1, 2))}
		for range 24 * 3600 {
			time.Sleep(time.Second)
			for range 200 {
				arrived, ran := tr.next()
				s.Record(arrived)
				s.Record(ran)
				if tr.pos == 500_000 {
					early = ran.Event
				}
			}
			s.flush()
		}
		s.Close()
	})
	return early
}

// uncache takes a folder's files out of the page cache, and returns their size.
func uncache(t *testing.T, dir recordfile.Dir) (bytes int64) {
	names, _ := dir.Names()
	for _, name := range names {
		f, err := os.Open(filepath.Join(string(dir), name))
		if err != nil {
			t.Fatal(err)
		}
		info, _ := f.Stat()
		bytes += info.Size()
		_ = f.Sync()
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
		_ = f.Close()
	}
	return bytes
}

// measure logs and returns how long f takes.
func measure(t *testing.T, what string, f func() int) time.Duration {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	begun, cpu := time.Now(), cpuTime()
	n := f()
	took, cpu := time.Since(begun), cpuTime()-cpu
	runtime.ReadMemStats(&after)
	t.Logf("%-28s %8d in %6d ms, CPU %6d ms, %5d MB allocated, heap %d MB", what, n, took.Milliseconds(),
		cpu.Milliseconds(), (after.TotalAlloc-before.TotalAlloc)>>20, after.HeapInuse>>20)
	return took
}

func TestADay(t *testing.T) {
	if !*day {
		t.Skip("takes minutes and 2 GB of disk: `.ci/release large` runs it")
	}
	dir := recordfile.Dir(t.TempDir())
	o := optionsOf(dir)
	var ev Event
	var s *Store
	measure(t, "write", func() int {
		ev = writeDay(t, o)
		return 200 * 24 * 3600
	})
	t.Logf("%d MB on disk", uncache(t, dir)>>20)
	measure(t, "open", func() int {
		s = again(o)
		return len(s.segments)
	})
	for name, q := range map[string]Query{
		"user": {User: ev.User, Limit: 100}, "guild": {Guild: ev.Guild, Limit: 100}, "nobody": {User: 1},
		"channel": {Channel: ev.Channel, Limit: 100}, "message": {Message: ev.Message}, "position": {Pos: ev.Pos},
		"name": {Name: ev.Name, Limit: 100}, "guild, most": {Guild: ev.Guild, Limit: MaxLimit},
		"guild and name": {Guild: ev.Guild, Name: ev.Name, Limit: 100},
	} {
		q.Bot = ev.Bot
		search := func() int { return len(find(t, s, q).Records) }
		if uncache(t, dir); measure(t, name+", cold", search) > time.Second || search() == 0 && name != "nobody" {
			t.Errorf("%s: too slow, or nothing found", name)
		}
		measure(t, name+", warm", search)
	}
	measure(t, "forget a user", func() int {
		n, _ := s.Forget(t.Context(), Subject{User: ev.User})
		return n
	})
}
