package admin

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
	"github.com/botnode/botnode/replica"
)

// lossyLog commits every command, and loses every other answer.
type lossyLog struct {
	*fake
	lose bool
}

func (l *lossyLog) Propose(ctx context.Context, cmd []byte) ([]byte, error) {
	res, err := l.fake.Propose(ctx, cmd)
	if l.lose = !l.lose; l.lose {
		return nil, consensus.ErrUnknownOutcome
	}
	return res, err
}

func serveDeploys(t *testing.T) (*fake, *api.Client) {
	f := withTokens(t)
	f.r = replica.New(replica.Options{
		Machine: f.m, Log: &lossyLog{fake: f}, ClusterID: func() string { return "c1" }, Fresh: func() bool { return true },
	})
	f.apply(&fsm.SetUpWorker{Bot: "default", WorkerSetup: fsm.WorkerSetup{
		Node: testNode, AcceptsDeploys: true, Paths: []string{"data"},
	}})
	return f, &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()}), Token: ofCluster("d")}
}

func archiveOf(path string, kind fileset.Kind, text string) io.Reader {
	file := &fileset.File{Path: path, Kind: kind, Contents: fileset.Of([]byte(text))}
	return filetar.Stream(fileset.Set{}.With(fileset.Changes{path: file}), nil)
}

func TestRepeatedUploadsCountOnce(t *testing.T) {
	t.Parallel()
	_, c := serveDeploys(t)
	large := strings.Repeat("x", 2*maxBody)
	for _, id := range []uint64{1, 1, 2, 1} {
		n, err := c.Releases().Deploy(t.Context(), archiveOf("bot.js", fileset.Regular, large), api.DeployOptions{ID: id})
		if err != nil || n != id {
			t.Errorf("the id %d made release %d: %v", id, n, err)
		}
		if n, err := c.Files().Put(t.Context(), archiveOf("data/a", fileset.Regular, large), 7); err != nil || n != 1 {
			t.Errorf("put %d: %v", n, err)
		}
	}
}

func TestRefusedUploads(t *testing.T) {
	t.Parallel()
	_, c := serveDeploys(t)
	for want, archive := range map[string]io.Reader{
		"not a tar archive": strings.NewReader("{}"),
		"has no files":      filetar.Stream(fileset.Set{}, nil),
		"outside":           archiveOf("l", fileset.Link, "../x"),
		"in --files":        archiveOf("data/a", fileset.Regular, "x"),
	} {
		_, err := c.Releases().Deploy(t.Context(), archive, api.DeployOptions{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if _, err := c.Files().Put(t.Context(), archiveOf("data/l", fileset.Link, "x"), 0); !errors.Is(err, api.ErrBadRequest) {
		t.Errorf("a put of a link: %v", err)
	}
}

func TestWhoSeesAnInstallsOutput(t *testing.T) {
	t.Parallel()
	f, c := serveDeploys(t)
	o := api.DeployOptions{ID: 1, Install: new("password")}
	_, err := c.Releases().Deploy(t.Context(), archiveOf("a", fileset.Regular, "x"), o)
	must(t, err)
	f.apply(&fsm.ReportInstall{Bot: "default", Node: testNode, Release: 1, ID: 1, Install: fsm.Install{Seq: 1, Output: "said"}})
	for token, want := range map[string]bool{"r": false, "o": false, "a": true, "d": true} {
		got := ask(t, "GET", c.BaseURL+"/v1/releases?installs=1", "", "Authorization", "Bearer "+ofCluster(token)).body
		if strings.Contains(got, "said") != want || strings.Contains(got, "password") {
			t.Errorf("%s sees %s", token, got)
		}
	}
}

func TestPutNeedsAcceptDeploys(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	f.apply(&fsm.SetUpWorker{Bot: "default", WorkerSetup: fsm.WorkerSetup{Node: testNode, Paths: []string{"data"}}})
	c := &api.Client{BaseURL: serve(t, ServerOptions{Backend: f.backend()}), Token: ofCluster("d")}
	_, err := c.Files().Put(t.Context(), archiveOf("data/cogs/a.py", fileset.Regular, "x"), 0)
	if err == nil || !strings.Contains(err.Error(), "--accept-deploys") {
		t.Errorf("a node without the flag gets a file: %v", err)
	}
}

func TestAnotherHostHasItsOwnCode(t *testing.T) {
	t.Parallel()
	f := withTokens(t)
	worker := fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}
	f.apply(&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: 1, Node: testNode, Supervisor: 2}})
	url := serve(t, ServerOptions{Backend: f.backend()}) + "/v1/releases"
	got := ask(t, "GET", url, "", "Authorization", "Bearer "+ofCluster("r")).body
	if !strings.Contains(got, `"own_code":true`) {
		t.Error(got)
	}
}

func TestWhoSeesAReleasesCommand(t *testing.T) {
	t.Parallel()
	_, c := serveDeploys(t)
	o := api.DeployOptions{Command: &[]string{"node", "bot.js", "--key=password"}}
	_, err := c.Releases().Deploy(t.Context(), archiveOf("a", fileset.Regular, "x"), o)
	must(t, err)
	for token, want := range map[string]bool{"r": false, "o": false, "a": true, "d": true} {
		got := ask(t, "GET", c.BaseURL+"/v1/releases?installs=1", "", "Authorization", "Bearer "+ofCluster(token)).body
		if strings.Contains(got, "password") != want {
			t.Errorf("%s sees %s", token, got)
		}
	}
}

func TestRefusedCommands(t *testing.T) {
	t.Parallel()
	_, c := serveDeploys(t)
	for _, command := range [][]string{
		{"", "password"}, {"node", "password\x00"}, {"node", "password\xff"}, {strings.Repeat("password", 600)},
	} {
		o := api.DeployOptions{Command: &command}
		_, err := c.Releases().Deploy(t.Context(), archiveOf("a", fileset.Regular, "x"), o)
		if !errors.Is(err, api.ErrBadRequest) || strings.Contains(err.Error(), "password") {
			t.Errorf("%.20q: %v", command, err)
		}
	}
}

func TestTheNodeTellsThePhase(t *testing.T) {
	t.Parallel()
	_, c := serveDeploys(t)
	_, err := c.Releases().Deploy(t.Context(), archiveOf("a", fileset.Regular, "x"), api.DeployOptions{ID: 7})
	must(t, err)
	for id, want := range map[uint64]string{7: api.PhaseInstalling, 8: api.PhaseFailed} {
		if list, err := c.Releases().Follow(t.Context(), api.Rollout{Number: 1, ID: id}); list.Phase != want {
			t.Errorf("id %d: %q, %v, want %q", id, list.Phase, err, want)
		}
	}
}
