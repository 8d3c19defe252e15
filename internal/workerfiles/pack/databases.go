package pack

import (
	"io/fs"
	"os"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
)

// maxSearched is how many entries of one ignored folder are searched for databases.
const maxSearched = 2000

// IgnoredDatabases returns the databases that were left out because git ignores them or their folders, and that the
// cluster doesn't have.
func (r *Packed) IgnoredDatabases() (names []string) {
	for _, root := range r.Ignored {
		searched := 0
		// What can't be read can't be sent either.
		_ = fs.WalkDir(os.DirFS(r.Dir), root, func(name string, entry fs.DirEntry, err error) error {
			searched++
			switch {
			case err != nil, searched > maxSearched:
				return fs.SkipAll
			case entry.IsDir() && filekind.IsFolder(name, filekind.NotState):
				return fs.SkipDir
			case !entry.IsDir() && filekind.Is(name, filekind.Database) && !r.clusterHas(name):
				names = append(names, name)
			}
			return nil
		})
	}
	return names
}

// noteIncludedDatabase warns of a database that is sent only because Include names it.
func (p *packer) noteIncludedDatabase(name string) {
	if filekind.Is(name, filekind.Database) && !p.tracked[name] {
		p.Notes = append(p.Notes, name+" is a database, and is sent as code, so what the bot writes to it isn't "+
			"replicated; `botnode files put "+name+"` sends it as data, in place of --include")
	}
}
