package setup

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file has what `botnode setup` does differently for a bot of the Go framework.

const (
	hintMainPackage = "run `botnode setup` in the folder of the bot's package main"
	// maxGoMod bounds a go.mod, in bytes.
	maxGoMod = 1 << 20
)

// recognizeGo decides whether the bot is one of the Go framework, and refuses the flags that are only for workers.
func (r *run) recognizeGo(ctx context.Context) error {
	hasCommand := len(r.Command) > 0 || len(r.file.Command) > 0
	r.inGo = r.file.InGo || (!hasCommand && usesFramework(ctx, r.Dir))
	switch {
	case !r.inGo:
		return nil
	case len(r.Command) > 0:
		return badRequest("leave out -- and what follows it", "this bot is in Go, and has no command")
	case r.Upgrade:
		return badRequest("update your clone of botnode, or its version in go.mod, and run `botnode deploy`",
			"--upgrade doesn't apply to a bot in Go, which has botnode in its own binary")
	case !hasGoFiles(r.Dir) && !r.Uninstall:
		return badRequest(hintMainPackage, "this folder has no Go files")
	}
	isGiven := map[string]bool{
		"from": r.from() != "", "files": r.Files != nil, "pm2-app": r.PM2App != "", "binary": r.Binary != "",
		"install": r.Install != nil, "build": r.Build != nil, "include": r.Include != nil,
		"restore-files": r.RestoreFiles != "", "leave": r.Leave != nil,
	}
	for _, flag := range slices.Sorted(maps.Keys(isGiven)) {
		if isGiven[flag] {
			return badRequest("setup builds this folder, and the bot keeps its data in the store (docs/deploy-go.md)",
				"--%s doesn't apply to a bot in Go", flag)
		}
	}
	return nil
}

// usesFramework reports whether a folder has a bot of the Go framework. A go.mod tells that even on a computer without
// Go, but need not name botnode if a workspace has it.
func usesFramework(ctx context.Context, dir string) bool {
	return requiresFramework(dir) || hasGoFiles(dir) && importsFramework(ctx, dir)
}

// importsFramework asks Go whether the package in dir depends on botnode. That counts an import which Go can't resolve
// too, so that the build says what is missing.
func importsFramework(ctx context.Context, dir string) bool {
	list := exec.CommandContext(ctx, "go", "list", "-e", "-deps", ".")
	list.Dir = dir
	list.Env = append(os.Environ(), "GOOS=linux")
	packages, _ := list.Output() // what Go can't list, it can't build either
	return slices.Contains(strings.Fields(string(packages)), module)
}

// requiresFramework reports whether a folder is a Go module that names botnode in its go.mod, or a package of one.
func requiresFramework(dir string) bool {
	isPackage := hasGoFiles(dir)
	for {
		if text, err := textfile.Read(filepath.Join(dir, "go.mod"), maxGoMod); err == nil {
			return slices.Contains(strings.Fields(string(text)), module)
		}
		if !isPackage || dir == filepath.Dir(dir) {
			return false
		}
		dir = filepath.Dir(dir)
	}
}

func hasGoFiles(dir string) bool {
	entries, _ := os.ReadDir(dir) // a folder that can't be read can't be built either
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) == ".go" })
}

// lookAtGo chooses the bot's build. Once the bot has run, that is the members', so that a run which replaces a machine
// doesn't undo a rollback. Before that it is this folder, with the variables of its .env.
func (r *run) lookAtGo(ctx context.Context, f *facts) (err error) {
	if f.isEmpty() || f.isDownSinceFirstSetup() {
		if err := f.addEnvFile(); err != nil {
			return err
		}
		if f.goBuild, err = r.buildFolder(ctx, f.wanted()); err != nil {
			return err
		}
		return r.checkStub(ctx, nil)
	}
	if first := f.firstRecord(); first == nil || first.Go == nil { // the plan refuses those hosts
		return ctx.Err()
	}
	f.goBuild = f.accepted().Build
	for _, m := range f.members() { // one that has joined later may have brought another processor
		if m.record != nil && m.record.Go != nil && m.record.Go.Build.isSameCode(f.goBuild) {
			maps.Copy(f.goBuild.Sums, m.record.Go.Build.Sums)
		}
	}
	lacking := f.machinesThat(func(m *machine) bool {
		return m.wanted && m.arch() != "" && !f.anyHostHas(f.goBuild.Sums[m.arch()])
	})
	if len(lacking) == 0 {
		return ctx.Err()
	}
	built, err := r.buildFolder(ctx, f.machines)
	if err == nil && !built.isSameCode(f.goBuild) {
		err = fmt.Errorf("%w: no host has build %s for the processor of %s, and this folder has other code",
			errs.ErrRefused, f.goBuild.Name, lacking[0].host)
		err = errs.WithHint(err, "first run `botnode deploy`, or check out the code that runs")
	}
	f.goBuild.Sums = built.Sums
	return err
}

// isDownSinceFirstSetup reports whether the bot is down, has never been deployed, and has no finished setup on this
// computer. `botnode deploy` doesn't know that cluster, so only setup can replace a build that keeps crashing.
func (f *facts) isDownSinceFirstSetup() bool {
	first := f.firstRecord()
	return f.cluster == nil && first != nil && first.serial() == 0 && f.known.Cluster != f.members()[0].cluster()
}

// anyHostHas reports whether some host has the binary with a checksum.
func (f *facts) anyHostHas(sum string) bool {
	return slices.ContainsFunc(f.machines, func(m *machine) bool { return slices.Contains(m.builds, sum) })
}

// restoresKnownVariables reports whether the bot gets the variables that this computer has kept of its earlier cluster.
// Those are newer than the folder's .env, which only the first setup has read.
func (f *facts) restoresKnownVariables() bool {
	return f.known.Cluster != "" && (f.request.Restore || f.isDownSinceFirstSetup())
}

// addEnvFile adds the variables of the folder's .env to the request, unless this computer has newer ones.
func (f *facts) addEnvFile() error {
	file, err := envfile.Read(filepath.Join(f.request.Dir, dotEnv))
	values, valuesErr := file.Values()
	if f.restoresKnownVariables() {
		f.unsentVariables = botVariables(values)
		return nil
	}
	variables := map[string]string{}
	maps.Copy(variables, botVariables(values))
	if err := cmp.Or(err, valuesErr, checkVariables(variables)); err != nil {
		return fmt.Errorf("%s: %w", dotEnv, err)
	}
	maps.Copy(variables, f.request.Settings)
	f.request.Settings = variables
	return nil
}

// goRecord returns what setup installs for a bot in Go.
func (f *facts) goRecord() goRecord {
	t := goTarget{settings: f.settings()}
	if first := f.firstRecord(); first != nil && first.Go != nil {
		t.goRecord = *first.Go
	}
	t.Build = f.goBuild
	t.keepFormer(f.usedVariables())
	return t.goRecord
}

// isSameKindOfBot keeps a run from turning a worker's nodes into a bot in Go, or the reverse.
func (p *planner) isSameKindOfBot() bool {
	kinds := map[bool]string{true: "a bot of the Go framework", false: "a worker with a command"}
	for _, m := range p.members() {
		if m.record != nil && (m.record.Go != nil) != p.request.inGo {
			p.refuse("first run `botnode setup --uninstall` in the folder from which it was set up",
				"on %s this bot is %s, but in this folder it is %s",
				m.host, kinds[m.record.Go != nil], kinds[p.request.inGo])
			return false
		}
	}
	return true
}

// planGoBot plans what happens once the cluster has its members. The bot starts as soon as it has its token, so a
// restore comes before that.
func (p *planner) planGoBot() {
	p.planUpToDate()
	if p.request.Restore && p.isEmpty() {
		p.planGoRestore()
	} else if p.request.Restore {
		p.note("nothing is restored, since the cluster has its data; `botnode backup restore FILE` replaces that")
	}
	p.planToken()
	if !p.isRemembered() {
		p.add(step{action: remember}, "write %s, and keep the tokens and the backup key in %s",
			project.FileName, p.known.Dir)
	}
	p.add(step{action: verify}, "wait until the bot runs")
	p.add(step{action: saveBackup}, "save a backup in %s", p.known.BackupDir())
	if names := slices.Sorted(maps.Keys(botVariables(p.settings()))); len(names) > 0 && p.isEmpty() {
		p.note("the bot gets the variables %s; later, `botnode env set` changes them", strings.Join(names, ", "))
	}
	if p.isEmpty() && p.restoresKnownVariables() {
		p.noteKnownVariables()
	}
	if p.hasServed() {
		p.note("the bot keeps build %s; `botnode deploy` sends this folder's code", p.goBuild.Name)
	}
	p.checkOldBots()
}

// installGo is install for a bot in Go. The node is the author's code, so its failure is shown with its output.
func (r *run) installGo(ctx context.Context, s step) error {
	if err := r.sendBuild(ctx, s.on, s.record); err != nil {
		return err
	}
	if err := s.on.putAndRestart(ctx, s.record, s.record.files()); err != nil {
		return err
	}
	node := &goNode{machine: s.on}
	node.markRestarted()
	err := try(ctx, startWait, func(ctx context.Context) error {
		if r.observe(ctx, node); !node.answers && !node.hasCrashed {
			return ErrStart
		}
		return nil
	})
	if ctx.Err() != nil || err == nil && !node.hasCrashed {
		return ctx.Err()
	}
	r.showLastOutput(ctx, node, s.record.Settings)
	hint := "mend its code, or put the variable that it lacks into " + dotEnv
	if r.found.restoresKnownVariables() {
		hint = "mend its code, or check out the code that ran last, since the bot has the variables of that time"
	}
	return errs.WithHint(fmt.Errorf("%w on %s", ErrStart, s.on.host), hint)
}
