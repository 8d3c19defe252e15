//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
)

// writeMany writes files of about 2 kB into a folder of the project, a hundred to a subfolder.
func (p *project) writeMany(folder, extension string, count int) {
	p.T.Helper()
	for i := range count {
		p.write(fmt.Sprintf("%s/%d/%d%s", folder, i/100, i, extension), strings.Repeat(fmt.Sprintf("// %06d\n", i), 200))
	}
}

func TestGetOfManyFiles(t *testing.T) {
	skipMeasurementIfShort(t)
	const count = 20_000
	p := newProject(t, "--files", "data")
	p.deploy("one")
	p.writeMany("data", ".txt", count)
	original := filepath.Join(p.dir, "data")
	p.run(0, "files", "put", "data")
	p.serves("one")
	var gets, copies []time.Duration
	for range *times {
		out := t.TempDir()
		syscall.Sync() // so that neither side waits for earlier writes
		began := time.Now()
		p.OK("joe", "files", "get", "data", "--out", filepath.Join(out, "got"))
		gets = append(gets, time.Since(began))

		syscall.Sync()
		began = time.Now()
		p.Must(exec.CommandContext(t.Context(), "cp", "-r", original, filepath.Join(out, "copied")).Run())
		syscall.Sync()
		copies = append(copies, time.Since(began))

		diff := exec.CommandContext(t.Context(), "diff", "-rq", original, filepath.Join(out, "got"))
		diff.Stdout = os.Stdout
		p.Must(diff.Run())
	}
	goal.TimesAtMost(t, "files get of 20,000 files; control: cp -r and one sync", 2, gets, copies)
}

func TestDeployOfOneAmongManyFiles(t *testing.T) {
	skipMeasurementIfShort(t)
	p := newProject(t)
	p.writeMany("lib", ".js", 10_000)
	first := []time.Duration{p.cpuOfDeploy("first")}
	var later []time.Duration
	for i := range *times {
		later = append(later, p.cpuOfDeploy(fmt.Sprint(i)))
	}
	goal.TimesAtMost(t, "the CPU of a deploy of one file among 10,000; control: the first deploy", 0.33, later, first)
}

// cpuOfDeploy returns the processor time that the command and the nodes use until a version serves.
func (p *project) cpuOfDeploy(version string) time.Duration {
	used := func() (command, ofNodes time.Duration) {
		var ended syscall.Rusage
		p.Must(syscall.Getrusage(syscall.RUSAGE_CHILDREN, &ended))
		for _, id := range nodes {
			ofNodes += cpuTime(p.Nodes[id].Proc.PID())
		}
		return time.Duration(ended.Utime.Nano() + ended.Stime.Nano()), ofNodes
	}
	commandBefore, nodesBefore := used()
	p.deploy(version)
	p.serves(version)
	p.settled()
	command, ofNodes := used()
	command -= commandBefore
	ofNodes -= nodesBefore
	p.T.Logf("version %s: the command has used %v, and the nodes %v", version, command, ofNodes)
	return command + ofNodes
}
