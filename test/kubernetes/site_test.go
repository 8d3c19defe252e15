//go:build linux

package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// site is an operator's folder, with a Kubernetes and a simulated Discord beside it.
type site struct {
	t   *testing.T
	dir string
	sim *sim.Server
}

// newSite lays out the folder in which the page's lines are typed.
func newSite(t *testing.T) *site {
	t.Helper()
	if os.Getenv("LAB_DIR") == "" { // whatever cluster kubectl knows otherwise, it isn't for tests
		t.Skip("it needs a Kubernetes of its own: `.ci/release kubernetes` starts one")
	}
	if f, err := os.OpenFile("/proc/sys/kernel/panic_on_oops", os.O_WRONLY, 0); err == nil { // nothing is written
		_ = f.Close()
		t.Fatal("the kubelet may change the machine's kernel settings")
	}
	s := &site{t: t, dir: t.TempDir(), sim: sim.New(sim.Options{Addr: "10.89.0.1:7400", Guilds: 8, GlobalLimit: -1, NoRouteLimits: true})}
	must(t, s.sim.Start())
	t.Cleanup(s.sim.Close)
	t.Cleanup(s.explain)
	must(t, os.MkdirAll(filepath.Join(s.dir, "deploy/kubernetes"), 0o700))
	must(t, os.WriteFile(filepath.Join(s.dir, "deploy/kubernetes/botnode.yaml"), manifest(t, s.sim.APIURL()), 0o600))
	must(t, os.WriteFile(filepath.Join(s.dir, "token"), []byte(s.sim.Token()), 0o600))
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// try runs a line in a shell, and returns what it prints and whether it went well.
func (s *site) try(line string) (string, bool) {
	s.t.Helper()
	begun := time.Now()
	cmd := exec.CommandContext(s.t.Context(), "/bin/sh", "-c", line)
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	s.t.Logf("%4.1f s  %s", time.Since(begun).Seconds(), line)
	return string(out), err == nil
}

// run runs a line that has to go well.
func (s *site) run(line string) string {
	s.t.Helper()
	out, ok := s.try(line)
	if !ok {
		s.t.Fatalf("%s: %s", line, out)
	}
	return out
}

// settle waits until the cluster is whole, and Kubernetes knows it.
func (s *site) settle() {
	s.t.Helper()
	s.until(3, "all pods are ready", pod.ready)
	s.run("kubectl exec botnode-0 -- /botnode wait --for nodes=3")
}

// leader returns the leader's pod.
func (s *site) leader() string {
	s.t.Helper()
	var status api.Status
	must(s.t, json.Unmarshal([]byte(s.run("kubectl exec botnode-0 -- /botnode status --json")), &status))
	if status.Leader == nil {
		s.t.Fatal("there is no leader")
	}
	return status.Leader.ID
}

// remove deletes a pod, which must end by itself.
func (s *site) remove(name string) {
	s.t.Helper()
	begun := time.Now()
	s.run("kubectl delete pod " + name)
	if took := time.Since(begun); took > grace {
		s.t.Errorf("%s took %v to end", name, took)
	}
}

// answers asks a pod's open port for a path until it has an answer's status.
func (s *site) answers(name, path string, status int) {
	s.t.Helper()
	url := fmt.Sprintf("http://%s:9101%s", s.pods()[name].Status.PodIP, path)
	wait.Within(s.t, name+path, 20*time.Second, func() error {
		res, err := http.Get(url)
		if err != nil {
			return err
		}
		if err = res.Body.Close(); res.StatusCode != status {
			return errors.New(res.Status)
		}
		return err
	})
}

// explain shows what Kubernetes knows, if the test has failed.
func (s *site) explain() {
	if !s.t.Failed() {
		return
	}
	for _, line := range []string{
		"kubectl get pods,pvc,pdb --output wide", "kubectl get events --sort-by .lastTimestamp | tail -n 30",
		"kubectl logs --selector app.kubernetes.io/name=botnode --prefix --tail 15", "tail -n 5 /run/lab/*.log",
	} {
		out, _ := exec.Command("/bin/sh", "-c", line).CombinedOutput() //nolint:gosec // the lines above
		s.t.Logf("%s\n%s", line, strings.TrimSpace(string(out)))
	}
}
