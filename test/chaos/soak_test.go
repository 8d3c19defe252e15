//go:build unix

package chaos

import (
	"cmp"
	"fmt"
	"testing"
	"time"
)

// TestSoak runs one seed for long, with all faults that end no process, and asserts that what the processes use doesn't
// grow.
func TestSoak(t *testing.T) {
	if *timeFlag == 0 {
		t.Skip("long form: ten minutes of faults, by `make soak`")
	}
	o := realOptions(t, max(*seedFlag, 1), *timeFlag)
	o.soak = true
	o.kinds = cmp.Or(o.kinds, "stop,dc,rest,net")
	try(t, o, schedule(t, o))
}

// TestSoakFindsGrowth: goroutines and memory that grow without end are found, a spike or
// another process's use is not.
func TestSoakFindsGrowth(t *testing.T) {
	for name, tt := range map[string]struct {
		found bool
		at    func(i int) use
	}{
		"flat":    {false, func(int) use { return use{goroutines: 100} }},
		"growing": {true, func(i int) use { return use{goroutines: float64(100 + 10*i)} }},
		"leaking": {true, func(i int) use { return use{anonymous: float64((100 + 10*i) << 20)} }},
		"spikes":  {false, func(i int) use { return use{goroutines: float64(100 + 1000*(i%2))} }},
		"restarted": {false, func(i int) use {
			if i < 8 {
				return use{goroutines: 10}
			}
			return use{goroutines: 100, pid: 1}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := &run{o: options{length: shortSoak, logf: t.Logf}, started: time.Now()}
			s := &soak{r: r, uses: map[string][]use{}}
			for i := range 32 {
				u := tt.at(i)
				u.at = time.Duration(i) * shortSoak / 32
				s.uses["joe"] = append(s.uses["joe"], u)
			}
			s.judge()
			if found := len(r.violations) > 0; found != tt.found {
				t.Errorf("%q", r.violations)
			}
		})
	}
}

func TestSoakCountsExecutorsThatAreBusyOrBeyondTheirPool(t *testing.T) {
	const profile = `%d @ 0x1 0x2
#	0x2	shard.(*dispatcher).executor+0x1	shard/executors.go:33

7 @ 0x1 0x3 0x4
#	0x3	shard.(*execution).handle+0x1	shard/execution.go:250
#	0x4	shard.(*dispatcher).executor+0x1	shard/executors.go:25
`
	for idle, want := range map[int]int{1: 7, 256: 7, 300: 51} {
		if got := goroutinesOutsideOfThePool(fmt.Sprintf(profile, idle)); got != want {
			t.Errorf("with %d idle executors: %d goroutines, want %d", idle, got, want)
		}
	}
}
