package survey

import (
	"regexp"

	"github.com/botnode/botnode/internal/fileset"
)

// These patterns sort a bot's files by their paths, which are relative to the bot's folder. Whether a file may be state
// at all is decided in notstate.go.
var (
	// manifest matches the files that list a program's dependencies.
	manifest = regexp.MustCompile(`(^|/)(package\.json|requirements[^/]*\.txt|pyproject\.toml|Pipfile)$`)
	// companion matches shell scripts, compiled files, and the lock files of package managers.
	companion = regexp.MustCompile(`(\.(sh|pyc|[cm]?[jt]s\.map|tsbuildinfo|lockb?)|-lock\.(json|yaml))$`)
	// disposable matches logs, compiled files and locks.
	disposable = regexp.MustCompile(`\.(log([.-][\d.-]*(gz)?)?|pyc|[cm]?[jt]s\.map|tsbuildinfo|lock|pid)$`)
	// builtDir matches the paths in a folder to which a build writes its output.
	builtDir = regexp.MustCompile(`(^|/)(dist|build|out|generated)/`)
	// database matches a database and its journals.
	database = regexp.MustCompile(`(?i)\.(db|sqlite|duckdb)3?(-wal|-journal)?$`)
	// configuration matches the files that are edited by hand more often than by the program.
	configuration = regexp.MustCompile(`(?i)(^|/)(config[^/]*$|\.[^/]*$|(locales?|i18n|translations|assets)/)`)
)

func isCode(name string) bool { return fileset.IsSource(name) || manifest.MatchString(name) }

// BelongsToCode reports whether a file is code, or is made from code or for it, as a manifest or a lock file is.
func BelongsToCode(name string) bool { return isCode(name) || companion.MatchString(name) }

// IsInBuildFolder reports whether a path is a folder to which a build writes, such as dist, or is within one.
func IsInBuildFolder(name string) bool { return builtDir.MatchString(name + "/") }

// IsBuildOutput reports whether a file is code that a build has written.
func IsBuildOutput(name string) bool { return BelongsToCode(name) && builtDir.MatchString(name) }

// IsDisposable reports whether a file that a program has written may be deleted without keeping a copy, because it is a
// log, a lock or a build's output. Most other files that aren't state, such as a backup or a certificate, are still
// worth keeping.
func IsDisposable(name string) bool {
	isBuiltCode := fileset.IsSource(name) && builtDir.MatchString(name)
	return disposable.MatchString(name) || isBuiltCode
}
