package node

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// BenchmarkSecretsAtACommit measures what each node does at a commit of replicated files that leaves .env as it is.
func BenchmarkSecretsAtACommit(b *testing.B) {
	for _, count := range []int{10, 50_000} {
		changes := fileset.Changes{".env": {Path: ".env", Contents: fileset.Of([]byte("KEY=a-secret"))}}
		for i := range count {
			path := fmt.Sprintf("data/users/%d.json", i)
			changes[path] = &fileset.File{Path: path}
		}
		files := fileset.Set{}.With(changes)
		b.Run(fmt.Sprint(count, " files"), func(b *testing.B) {
			var secrets botSecrets
			for b.Loop() {
				secrets.update(new(fsm.Env), files, nil)
			}
		})
	}
}
