package store

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// childVar tells a child process what to do, as "job:directory". The job is "encrypt", or the store to move to.
const childVar = "BOTNODE_TEST_STORE"

func TestMain(m *testing.M) {
	job, dir, child := strings.Cut(os.Getenv(childVar), ":")
	if !child {
		goleak.VerifyTestMain(m)
		return
	}
	fmt.Println("begun")
	if err := work(job, dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func work(job, dir string) error {
	if job == "encrypt" {
		return encryptAll(dir)
	}
	s, err := Open(Options{Dir: dir, Log: Kind(job), SegmentBytes: testSegment})
	if err != nil {
		return err
	}
	return s.Close()
}

// killAtWork has a child process begin a job, and kills it at a random moment within a time.
func killAtWork(t *testing.T, job, dir string, within time.Duration) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), childVar+"="+job+":"+dir), os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, errors.Join(err, cmd.Start()))
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "begun\n" {
		t.Errorf("the child says %q, %v", line, err)
	}
	<-time.After(rand.N(within))
	_ = cmd.Process.Kill()
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() == 1 && runtime.GOOS != "windows" { // where a kill is 1, too
		t.Errorf("the child has failed: %v", err)
	}
}
