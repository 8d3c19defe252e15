package status

import (
	"cmp"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestProblemsOfFilesAndReleases(t *testing.T) {
	blocked := func(obstacle string, nodes ...string) (copies []api.WorkerCopy) {
		for _, n := range nodes {
			copies = append(copies, api.WorkerCopy{Node: n, Where: n, Obstacle: obstacle, ObstacleWhy: "why"})
		}
		return copies
	}
	release := &api.WorkerRelease{Number: 2, State: "crashed"}
	writers := []api.WorkerFolder{{Node: "a", StateFiles: []string{"db", "x;y"}}, {Node: "b"}}
	env := api.WorkerFolder{Node: "a", StateFiles: []string{".env"}}
	codes := []api.WorkerFolder{{Node: "d"}, {Node: "a", Code: "1"}, {Node: "c", Code: "1"}, {Node: "b", Code: "2"}}
	for name, tt := range map[string]struct {
		worker       api.Worker
		codes, words string
	}{
		"small files": {api.Worker{Files: &api.WorkerFiles{Bytes: 307 << 20}}, "", ""},
		"large files": {api.Worker{Files: &api.WorkerFiles{Bytes: 308 << 20}}, "files_near_limit", "308 of 512 MiB"},
		"many files":  {api.Worker{Files: &api.WorkerFiles{Count: 60_000, Largest: "x/y"}}, "files_near_limit", "x/y"},
		"a WAL that can't be merged": {
			api.Worker{Files: &api.WorkerFiles{Bytes: 400 << 20, Largest: `"a.db-wal" has 200 MiB`}},
			"files_near_limit", "wal_checkpoint(TRUNCATE)",
		},
		"unreplicated": {
			api.Worker{Files: &api.WorkerFiles{Unreplicated: "x"}, Copies: blocked(api.WorkerLacksWrites, "b")},
			"files_unreplicated", "",
		},
		"the only node with the files has died": {
			api.Worker{
				State: api.WorkerDown, RecentCrashes: 1, Folders: writers[1:],
				Copies: blocked(api.WorkerLacksWrites, "b"),
			}, "worker_down", "accept-loss",
		},
		"the only node with the files pauses": {
			api.Worker{
				State: api.WorkerDown, RecentCrashes: 1, Folders: codes[:2],
				Copies: blocked(api.WorkerLacksWrites, "a"),
			}, "worker_down", "automatically",
		},
		"the first release has failed": {
			api.Worker{State: api.WorkerDown, Copies: blocked(api.WorkerLacksProgram, "a")},
			"worker_down", "botnode deploy",
		},
		"state on one node":   {api.Worker{Folders: writers[:1]}, "", ""},
		"state on two":        {api.Worker{Folders: writers}, "worker_state_files", "`botnode files add db PATH`"},
		"state in a release":  {api.Worker{Folders: writers[:1], Release: release}, "worker_state_files", "db, x;y"},
		".env on each node":   {api.Worker{Folders: []api.WorkerFolder{env, env}}, "", ""},
		".env on one node":    {api.Worker{Folders: []api.WorkerFolder{env, {}}}, "worker_state_files", "add .env`"},
		"the same code":       {api.Worker{Folders: codes[:3]}, "", ""},
		"different code":      {api.Worker{Folders: codes}, "worker_code_differs", "one on a, c; one on b"},
		"code that is unused": {api.Worker{Folders: codes, Release: release}, "", ""},
		"installing":          {api.Worker{Copies: blocked(api.WorkerInstalling, "b")}, "", ""},
		"no flag": {
			api.Worker{Copies: blocked(api.WorkerRefusesDeploys, "c", "b", "b")},
			"worker_cannot_take_over", "on b, c (why)",
		},
		"rolling back": {api.Worker{RolledBack: release, Failed: 1, Version: 2}, "worker_rolled_back", "kept crashing"},
	} {
		f := finder{Facts: Facts{Status: &api.Status{}}}
		tt.worker.State = cmp.Or(tt.worker.State, api.WorkerActive)
		f.worker(&api.Bot{Worker: &tt.worker})
		var codes, text []string
		for _, p := range f.out {
			codes, text = append(codes, p.Code), append(text, p.Message, p.Hint)
		}
		if strings.Join(codes, " ") != tt.codes || !strings.Contains(strings.Join(text, " "), tt.words) {
			t.Errorf("%s: %+v", name, f.out)
		}
	}
}
