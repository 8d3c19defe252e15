package worker

import (
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
)

// countKillsEvery is how often the kernel's count of kills is read, to know how old a kill is.
const countKillsEvery = time.Second

// heapFullLine matches what V8 prints before it aborts at the limit of its heap. The words in the middle vary.
var heapFullLine = regexp.MustCompile(`^FATAL ERROR: .*JavaScript heap out of memory$|` +
	`^# Fatal (JavaScript out of memory|javascript OOM)`)

// memoryWatch collects the evidence that processes of a program have ended for lack of memory. Each piece of evidence
// explains one end, and only for causeTime. It is safe for concurrent use.
type memoryWatch struct {
	killsFile string // see oomKillsFile

	mu       sync.Mutex // guards what follows
	kills    int        // the kernel's last count
	hasKills bool       // that count is known
	evidence []memoryEvidence
}

type memoryEvidence struct {
	at  time.Time
	why string
}

func newMemoryWatch(killsFile string) *memoryWatch {
	w := &memoryWatch{killsFile: killsFile}
	w.countKills()
	return w
}

// run follows the kernel's count until done is closed.
func (w *memoryWatch) run(done <-chan struct{}) {
	ticker := pause.NewTicker(countKillsEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			w.countKills()
		case <-done:
			return
		}
	}
}

func (w *memoryWatch) countKills() {
	w.mu.Lock()
	defer w.mu.Unlock()
	kills, ok := readOOMKills(w.killsFile)
	if !ok {
		return
	}
	for ; w.hasKills && w.kills < kills; w.kills++ {
		w.add(errpattern.KilledForMemory)
	}
	w.kills = kills
	w.hasKills = true
}

// noteLine takes a line that the program has printed.
func (w *memoryWatch) noteLine(l Line) {
	if l.Stream != "stderr" || !heapFullLine.MatchString(l.Text) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.add(errpattern.HeapFull)
}

// add keeps a piece of evidence. w.mu is held.
func (w *memoryWatch) add(why string) {
	const most = 100 // more processes than a program has
	w.evidence = appendKeepingLast(w.evidence, memoryEvidence{time.Now(), why}, most)
}

// explain returns the reason for the end of a process if that is a lack of memory, and otherwise "". The kernel's
// count is evidence only if the process may have been killed.
func (w *memoryWatch) explain(mayBeKilled bool) (why string) {
	w.countKills()
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.evidence, func(e memoryEvidence) bool {
		return time.Since(e.at) <= causeTime && (mayBeKilled || e.why != errpattern.KilledForMemory)
	})
	if i < 0 {
		return ""
	}
	why = w.evidence[i].why
	w.evidence = slices.Delete(w.evidence, i, i+1)
	return why
}
