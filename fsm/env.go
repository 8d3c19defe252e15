package fsm

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The limits of a worker's environment variables. The effects of commands depend on these values, so all nodes must
// have the same. Linux refuses to start a program with a variable of over 128 KiB.
const (
	MaxEnvName  = 256
	MaxEnvValue = 64 << 10
	// MaxEnvBytes bounds the sum of all names and values.
	MaxEnvBytes     = 256 << 10
	MaxEnvVariables = 1000
)

// Env are the environment variables that operators have set for a bot's worker. Their values are secrets.
type Env struct {
	// Rev counts the changes.
	Rev uint64
	// Plain are the names whose values aren't secrets, be they variables or in a .env file. They are in order, and are
	// never changed in place.
	Plain  []string
	byName map[string]EnvVariable // never changed in place
}

// EnvVariable is one environment variable of a worker.
type EnvVariable struct {
	Name, Value string
	By          string // the name of the admin token that has set the value
	At          int64  // when the value was set, in Unix milliseconds
}

// List returns the variables by name.
func (e *Env) List() []EnvVariable { return sortedValues(e.byName) }

// Get returns a variable by its name.
func (e *Env) Get(name string) (EnvVariable, bool) {
	v, ok := e.byName[name]
	return v, ok
}

// Pairs returns the variables as NAME=value.
func (e *Env) Pairs() (pairs []string) {
	for _, v := range e.List() {
		pairs = append(pairs, v.Name+"="+v.Value)
	}
	return pairs
}

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)

// CheckEnvName returns an error if a worker can't be given a variable of this name. The error doesn't quote a malformed
// name, which may be a secret that was pasted in the wrong place.
func CheckEnvName(name string) error {
	if len(name) > MaxEnvName || !envName.MatchString(name) {
		return fmt.Errorf("a variable's name has up to %d letters, digits and the signs _ . -, "+
			"and begins with a letter or _", MaxEnvName)
	}
	if strings.HasPrefix(strings.ToUpper(name), "BOTNODE_") {
		return fmt.Errorf("%s is a setting of botnode, which the bot doesn't get; set it for the node itself", name)
	}
	return nil
}

// CheckEnvVariable returns an error if a worker can't be given a variable. The error never has the value.
func CheckEnvVariable(name, value string) error {
	if err := CheckEnvName(name); err != nil {
		return err
	}
	if len(value) > MaxEnvValue {
		return fmt.Errorf("the value of %s is over 64 KiB; give the bot a file with `botnode files put`", name)
	}
	if strings.Contains(value, "\x00") {
		return fmt.Errorf("the value of %s has a NUL byte, which no variable can hold; encode it, as with base64", name)
	}
	return nil
}

// obstacle keeps a copy from starting without the variables. They can make a program run other code, as NODE_OPTIONS
// does, so only a node that accepts deploys passes them on.
func (e *Env) obstacle(n *WorkerNode) (ObstacleKind, string) {
	if len(e.byName) > 0 && !n.AcceptsDeploys {
		return RefusesDeploys, "it lacks --accept-deploys, which the variables of `botnode env` need"
	}
	return NoObstacle, ""
}

var envConflict = Result{Code: Conflict, Msg: "the variables were changed at the same time; try again"}

// ChangeEnv sets and removes environment variables of a bot's worker. If it restarts the worker, the result's Version
// identifies the restart, as that of RestartConsumer does.
//
// Guard: Rev is Env.Rev. So a late repeat doesn't undo a later change.
type ChangeEnv struct {
	Bot   string
	Rev   uint64
	Set   []EnvVariable
	Unset []string
	// Restart asks that the worker's copies be replaced. Wait is how long that may wait for a quiet moment.
	Restart bool
	Wait    WaitLimit
}

func (c *ChangeEnv) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	for v := range x.list(&c.Set, 4) {
		v.wire(x)
	}
	x.strings(&c.Unset)
	x.bool(&c.Restart)
	x.int(&c.Wait)
}

func (c *ChangeEnv) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		next, err := c.appliedTo(b.Env.byName)
		if err != nil {
			return refused(err.Error())
		}
		worker := b.mainConsumer()
		isRepeat := b.Env.Rev > c.Rev && maps.Equal(next, b.Env.byName)
		if !isRepeat {
			if b.Env.Rev != c.Rev {
				return envConflict
			}
			b.Env.Rev++
			b.Env.byName = next
		}
		if worker == nil || !c.Restart || worker.Stop.InForce {
			return Result{}
		}
		if !isRepeat {
			b.restartAll(s, c.Wait)
		}
		return Result{Version: worker.Version}
	})
}

// appliedTo returns the variables that the command makes of old ones.
func (c *ChangeEnv) appliedTo(old map[string]EnvVariable) (map[string]EnvVariable, error) {
	next := make(map[string]EnvVariable)
	maps.Copy(next, old)
	for _, name := range c.Unset {
		delete(next, name)
	}
	for _, v := range c.Set {
		if err := CheckEnvVariable(v.Name, v.Value); err != nil {
			return nil, err
		}
		next[v.Name] = v
	}
	size := 0
	for _, v := range next {
		size += len(v.Name) + len(v.Value)
	}
	if size > MaxEnvBytes || len(next) > MaxEnvVariables {
		return nil, fmt.Errorf("a bot can have %d variables, of 256 KiB in all; remove some with `botnode env unset`",
			MaxEnvVariables)
	}
	return next, nil
}

func (v *EnvVariable) wire(x codec) {
	x.string(&v.Name)
	x.string(&v.Value)
	x.string(&v.By)
	x.int(&v.At)
}

func (s *State) anyEnv() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return b.Env.Rev > 0 })
}

func (s *State) wireEnv(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.uint(&b.Env.Rev)
		for name, v := range x.entries(&b.Env.byName, 4) {
			v.wire(x)
			*name = v.Name
		}
	}
}
