package start

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/bundle"
	"github.com/botnode/botnode/internal/diagnostics/logtail"
)

// MaxLogTail is how much of its log a node keeps in memory, in bytes.
const MaxLogTail = 1 << 20

// inspector collects the process's diagnostics for `botnode debug bundle`.
type inspector struct {
	log      *logtail.Tail
	settings []byte
	secrets  []string     // secrets given to the process, to be redacted
	metrics  http.Handler // set before the node starts
}

// newInspector records the flags' final values, after the environment and the file were applied.
// None of them is a secret. The rest of the file, above all the author's own settings, is left out.
func newInspector(c *Config, fs *pflag.FlagSet) inspector {
	i := inspector{secrets: append(bundle.Secrets(os.Environ()), c.AdminToken, c.Node.JoinToken)}
	var text bytes.Buffer
	for _, d := range input.InScope(input.ScopeStart, input.ScopeSeed) {
		fmt.Fprintf(&text, "--%s=%s\n", d.Name, fs.Lookup(d.Name).Value)
	}
	i.settings = text.Bytes()
	for _, b := range c.Node.Bots {
		i.secrets = append(i.secrets, b.Token)
	}
	return i
}

// files implements node.Inspector.
func (i *inspector) files(ctx context.Context, profile time.Duration) ([]bundle.File, []string) {
	files := []bundle.File{
		{Name: "settings.txt", Data: i.settings},
		{Name: "log.txt", Data: i.log.Text()},
		{Name: "metrics.txt", Data: scrapeMetrics(ctx, i.metrics)},
		{Name: "program.txt", Data: buildInfo()},
		{Name: "goroutines.txt", Data: runtimeProfile("goroutine", 2)},
		{Name: "heap.pprof", Data: runtimeProfile("heap", 0)},
	}
	if profile > 0 {
		files = append(files, cpuProfile(ctx, profile))
	}
	return files, i.secrets
}

// buildInfo describes the build and the platform.
func buildInfo() []byte {
	text := fmt.Sprintf("%s/%s, %d processors, GOMAXPROCS %d, GOMEMLIMIT %d MiB\n",
		runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.GOMAXPROCS(0), debug.SetMemoryLimit(-1)>>20)
	if info, ok := debug.ReadBuildInfo(); ok {
		text += info.String()
	}
	return []byte(text)
}

// runtimeProfile returns one of the runtime's profiles.
func runtimeProfile(name string, form int) []byte {
	var out bytes.Buffer
	_ = pprof.Lookup(name).WriteTo(&out, form) // writing to memory can't fail
	return out.Bytes()
}

// cpuProfile records a CPU profile for d.
func cpuProfile(ctx context.Context, d time.Duration) bundle.File {
	var out bytes.Buffer
	if err := pprof.StartCPUProfile(&out); err != nil {
		return bundle.File{Name: "cpu-error.txt", Data: []byte(err.Error() + "\n")}
	}
	_ = pause.For(ctx, d) // a profile that is cut short is still useful
	pprof.StopCPUProfile()
	return bundle.File{Name: "cpu.pprof", Data: out.Bytes()}
}

// page is a http.ResponseWriter that keeps the body.
type page struct {
	bytes.Buffer
	header http.Header
}

func (p *page) Header() http.Header { return p.header }
func (*page) WriteHeader(int)       {}

// scrapeMetrics returns a handler's response body for GET /metrics.
func scrapeMetrics(ctx context.Context, h http.Handler) []byte {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "/metrics", http.NoBody)
	if err != nil {
		return []byte(err.Error())
	}
	p := &page{header: make(http.Header)}
	h.ServeHTTP(p, r)
	return p.Bytes()
}
