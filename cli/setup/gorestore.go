package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file plans the restore of a bot in Go. Its backup has no code, so a restore is also a deploy of the folder.

func (p *planner) planGoRestore() {
	p.showBackups()
	b := p.backup
	if b == nil {
		p.refuse(cmp.Or(errs.Hint(p.backupErr), "--backup FILE and --key-file FILE name another backup and its key"),
			"there is no backup to restore: %v", p.backupErr)
		return
	}
	p.add(step{action: restore}, "restore the backup of %s from %s", utcText(b.Created), b.where)
	p.note("the backup has the bot's store, timers and settings, but no code")
	p.note("repeat each erasure (`botnode forget`) that was made since the backup, which still has that data")
	if b.Version == p.goBuild.Name {
		p.note("this folder gives build %s, which has also saved the backup", b.Version)
	} else {
		p.warnOfOtherBuild(b.Version)
	}
}

// warnOfOtherBuild says that the folder doesn't give the build that has saved the backup.
func (p *planner) warnOfOtherBuild(savedBy string) {
	back := "put its code into this folder"
	switch commit := commitOfBuild(savedBy); commit {
	case "":
	case commitOfBuild(p.goBuild.Name):
		back = "its commit is the same, so look for uncommitted changes"
	default:
		back = "check out commit " + commit
	}
	p.warnings = append(p.warnings, warning{
		what: fmt.Sprintf("the bot will run this folder's code, as build %s, but the backup was saved by build %s. "+
			"This code may never have been deployed, or have been rolled back", p.goBuild.Name, savedBy),
		choices: []string{
			"go on, if this code is to run. Another commit, version of Go or processor also gives another build",
			"go back to the backup's build, and run this command again: " + back,
		},
	})
}

// noteKnownVariables says which variables a restored bot gets. Of .env it names only those that the bot lacks, since
// another value there may be a secret that has been replaced.
func (p *planner) noteKnownVariables() {
	p.note("the variables are as this computer's last deploy or change left them. If another computer has " +
		"changed one since, set it again")
	settings := p.settings()
	lacking := slices.DeleteFunc(slices.Sorted(maps.Keys(p.unsentVariables)), func(name string) bool {
		return settings[name] != "" || p.unsentVariables[name] == ""
	})
	if len(lacking) > 0 {
		p.note("a restore doesn't send %s, which also has %s; afterwards, `botnode env set NAME` adds a variable",
			dotEnv, strings.Join(lacking, ", "))
	}
}

// rulesOfGoBackup returns the rules of the backup that a bot in Go is restored from, or 0 if there are none to hold.
func (f *facts) rulesOfGoBackup() uint64 {
	if !f.request.inGo || f.backup == nil {
		return 0
	}
	return f.backup.state.Rules
}

// hadSession reports whether a bot of a state has ever logged in.
func hadSession(s *fsm.State) bool {
	return slices.ContainsFunc(s.BotNames(), func(name string) bool { return s.Bot(name).Cache().SelfID() != 0 })
}
