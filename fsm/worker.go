package fsm

import "github.com/botnode/botnode/internal/workerfiles/fileset"

// Worker is the part of a [Bot] that concerns its worker: the program's code, files and variables, the nodes that can
// run it, its processes, and the commands that run beside it. It knows nothing of shards or events. So whatever needs
// the journal too, such as the count of the events that a crash has interrupted, is a method of Bot.
type Worker struct {
	// Files, Releases and Env are the worker's files, its code and its environment variables.
	Files       Files
	Releases    Releases
	Env         Env
	Home        Home
	uploads     [targets]upload
	workerNodes map[string]WorkerNode // by id

	execs []Exec // the oldest first
	// migrationHasBegun means that the command of the migration in execs may have started. filesBeforeMigration is what
	// Files.Set was then.
	migrationHasBegun    bool
	filesBeforeMigration fileset.Set

	// These two point into the Bot. Its consumers are the worker's, and those of the proxy's clients.
	*consumers
	config *Config
}

func newWorker(consumers *consumers, config *Config) Worker {
	return Worker{workerNodes: make(map[string]WorkerNode), consumers: consumers, config: config}
}
