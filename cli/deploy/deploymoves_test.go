package deploy

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

func TestWhichMovesOfReplicatedFilesAreRefused(t *testing.T) {
	blank := &fileset.File{Path: "new/a.json", Contents: fileset.Of([]byte("{}"))}
	packed := &pack.Packed{Set: fileset.Set{}.With(fileset.Changes{blank.Path: blank})}
	file := pack.Move{From: "old/a.json", To: "new/a.json"}
	folder := pack.Move{From: "old", To: "new", IsFolder: true}
	for name, tt := range map[string]struct {
		move                pack.Move
		cluster, replicated string
		sum                 string
		wasDirty            bool
		says                string // "" if the deploy goes ahead
	}{
		"a file": {
			move: file, cluster: "old/a.json", replicated: "old",
			says: "run `botnode files add new/a.json`, and deploy with --migrate 'cat old/a.json > new/a.json';",
		},
		"into a replicated folder": {move: file, cluster: "old/a.json", replicated: "old new", says: "along, deploy"},
		"a folder":                 {move: folder, cluster: "old/b.json", says: "--migrate 'cp -RL old/. new';"},
		"after a rollback":         {move: file, cluster: "old/a.json new/a.json", says: "which replaces the data"},
		"a database, once more":    {move: folder, cluster: "old/a.db new/a.db", says: "new && a=$(readlink -e old/a.db"},

		"the bot hasn't changed it": {move: file, cluster: "old/a.json", sum: blank.Sum().String()},
		"the cluster lacks it":      {move: file, cluster: "old/b.json"},
		"deployed before a commit":  {move: file, cluster: "old/a.json new/a.json", wasDirty: true},
	} {
		var cluster []api.File
		for path := range strings.FieldsSeq(tt.cluster) {
			cluster = append(cluster, api.File{Path: path, Kind: "file", Sum: tt.sum})
		}
		moves := movesOfData(packed, []pack.Move{tt.move}, cluster, tt.wasDirty)
		err := refuseMoves(moves, strings.Fields(tt.replicated), cluster)
		if (err != nil) != (tt.says != "") || !strings.Contains(errs.Hint(err), tt.says) {
			t.Errorf("%s: %v; %s", name, err, errs.Hint(err))
		}
	}
}
