package status

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// nearLimitPercent is the share of a limit from which a worker's files are reported.
const nearLimitPercent = 60

// files reports a worker's files that aren't replicated, or are near the limit for replication.
func (f *finder) files(w *api.Worker) {
	f.fullDisks(w)
	files := w.Files
	if files == nil {
		return
	}
	switch {
	case files.Unreplicated != "":
		cure := "remove that cause on node " + files.Node
		if _, largest, isTooLarge := strings.Cut(files.Unreplicated, fileset.ErrTooLarge.Error()); isTooLarge {
			cure = shrinkFiles(largest)
		}
		f.add("files_unreplicated",
			cure+"; replication then resumes by itself. If that node's disk is lost, "+
				"`botnode files accept-loss` goes on with the last replicated files",
			"the files of bot %s are NOT REPLICATED: %s. Only node %s has the newest writes, backups lack them, "+
				"and no other node starts the bot until you accept their loss", w.Bot, files.Unreplicated, files.Node)
	case files.Blocked != "":
		f.add("files_path_blocked",
			"remove that cause, or give the path up: `botnode files remove PATH`, "+
				"and take it out of the nodes' --files",
			"bot %s goes on without replicating %s, because of where it runs: %s",
			w.Bot, strings.Join(files.NewPaths, ", "), files.Blocked)
	case isNearLimit(files):
		f.add("files_near_limit", shrinkFiles(files.Largest),
			"the files of bot %s are near the limit, past which they aren't replicated: "+
				"%d of %d MiB, %d of %d files; %s",
			w.Bot, files.Bytes>>20, fileset.MaxBytes>>20, files.Count+files.Folders, fileset.MaxFiles, files.Largest)
	}
}

func isNearLimit(files *api.WorkerFiles) bool {
	return files.Bytes*100 >= fileset.MaxBytes*nearLimitPercent ||
		(files.Count+files.Folders)*100 >= fileset.MaxFiles*nearLimitPercent
}

// shrinkFiles returns the cure for files that are too large. largest is a result of fileset.Largest.
func shrinkFiles(largest string) string {
	if strings.Contains(largest, `-wal"`) {
		return "have the bot or `botnode exec` run `PRAGMA wal_checkpoint(TRUNCATE)`, but never delete a -wal file"
	}
	return "leave out a log or a cache with `botnode files remove PATH`, " +
		"or delete data with `botnode exec -- COMMAND` (in SQLite: DELETE, then VACUUM)"
}

// stateFiles reports files that a worker writes and that aren't replicated. It says nothing of a bot that has only one
// node and was never deployed, whose owner expects no more than a plain supervisor gives.
func (f *finder) stateFiles(w *api.Worker) {
	f.outsideFiles(w)
	var paths, nodes []string
	// The bot only reads .env, so nothing is lost with a machine if the owner has put one on each.
	lacksDotEnv := func(folder api.WorkerFolder) bool { return !slices.Contains(folder.StateFiles, fsm.DotEnv) }
	allHaveDotEnv := !slices.ContainsFunc(w.Folders, lacksDotEnv)
	for _, folder := range w.Folders {
		own := slices.DeleteFunc(slices.Clone(folder.StateFiles), func(path string) bool {
			return path == fsm.DotEnv && allHaveDotEnv
		})
		if len(own) > 0 {
			paths = append(paths, own...)
			nodes = append(nodes, folder.Node)
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	isDeployed := w.Release != nil || w.NextRelease != nil
	expectsReplication := len(w.Folders) > 1 || isDeployed
	if len(paths) > 0 && expectsReplication {
		f.add("worker_state_files",
			"replicate those that matter: `botnode files add "+asArguments(paths)+"`; leave the others out with "+
				"`botnode files remove PATH`. Until then, no other node starts a bot that needs them",
			"the worker of bot %s has files that aren't replicated, and would be lost with their machine: %s on %s",
			w.Bot, strings.Join(paths, ", "), strings.Join(nodes, ", "))
	}
}

// outsideFiles reports files outside of a worker's folder that keep it from some nodes.
func (f *finder) outsideFiles(w *api.Worker) {
	var lacking groups
	for _, folder := range w.Folders {
		lacking.add(strings.Join(folder.LacksOutside, ", "), folder.Node)
	}
	for _, g := range lacking {
		f.add("worker_state_files",
			"have the bot keep them in its folder, where they are replicated; "+
				"or let it start without one: `botnode files remove /PATH`",
			"the worker of bot %s writes files outside of its folder, which aren't replicated: %s. "+
				"It can't start on %s", w.Bot, g.key, g)
	}
}

// plainPath matches what is safe to paste into a shell. A bot may name its files after what users have typed.
var plainPath = regexp.MustCompile(`^[\w.][\w./-]*$`)

// asArguments returns paths as the arguments of a command. A path that is unsafe or invalid appears as PATH.
func asArguments(paths []string) string {
	var words []string
	for _, path := range paths {
		if !plainPath.MatchString(path) || fileset.CheckPath(path) != nil {
			path = "PATH"
		}
		words = append(words, path)
	}
	return strings.Join(slices.Compact(words), " ")
}

// differentCode reports a worker whose code differs between the nodes. That happens only if the code was copied to them
// by hand, not deployed.
func (f *finder) differentCode(w *api.Worker) {
	var codes groups
	for _, folder := range w.Folders {
		codes.add(folder.Code, folder.Node)
	}
	if w.Release != nil || len(codes) < 2 {
		return
	}
	var versions []string
	for _, g := range codes {
		versions = append(versions, "one on "+g.String())
	}
	f.add("worker_code_differs",
		"copy the same files to every machine, or start the nodes with --accept-deploys and use `botnode deploy`",
		"the nodes have different versions of bot %s's code, so a take-over may change the version: %s",
		w.Bot, strings.Join(versions, "; "))
}

// obstacleCures has a hint for each reason why a copy, which is a process of the worker, can't start.
var obstacleCures = map[string]string{
	api.WorkerLacksPath: "remove that cause there, or stop replicating the path: `botnode files remove PATH`",
	api.WorkerLacksWrites: "bring back the node that has the newest files, " +
		"or go on with the last replicated ones: `botnode files accept-loss`",
	api.WorkerLacksProgram:   "run `botnode deploy` in the bot's folder",
	api.WorkerRefusesDeploys: "run the bot's command there with `botnode start --accept-deploys`",
	api.WorkerInstallFailed:  "fix that on the machine; its node tries again within five minutes",
	api.WorkerInstalling:     "wait with `botnode wait --for worker`",
	api.WorkerNodeDraining:   "a draining node doesn't start worker processes; `botnode undrain NODE` ends that",
}

// obstacles says where the worker can't start and why, and what cures that. It leaves out the kinds of obstacle in
// except.
func obstacles(copies []api.WorkerCopy, except ...string) (message, hint string) {
	var reasons groups
	var cures, parts []string
	for _, c := range slices.SortedFunc(slices.Values(copies), byWhere) {
		if c.Obstacle == "" || slices.Contains(except, c.Obstacle) {
			continue
		}
		reasons.add(c.ObstacleWhy, c.Where)
		if cure := obstacleCures[c.Obstacle]; !slices.Contains(cures, cure) {
			cures = append(cures, cure)
		}
	}
	for _, g := range reasons {
		parts = append(parts, "on "+g.String()+" ("+g.key+")")
	}
	return strings.Join(parts, ", nor "), strings.Join(cures, ". Also: ")
}

func byWhere(a, b api.WorkerCopy) int { return cmp.Compare(a.Where, b.Where) }

// groups has names by a key, in the order in which they were added.
type groups []group

type group struct {
	key   string
	names []string
}

func (g group) String() string { return strings.Join(g.names, ", ") }

// add adds a name to the group of a key, unless the key is empty or the group has the name already.
func (gs *groups) add(key, name string) {
	if key == "" {
		return
	}
	switch i := slices.IndexFunc(*gs, func(g group) bool { return g.key == key }); {
	case i < 0:
		*gs = append(*gs, group{key, []string{name}})
	case !slices.Contains((*gs)[i].names, name):
		(*gs)[i].names = append((*gs)[i].names, name)
	}
}
