package fileset

import (
	"fmt"
	"maps"
	"testing"
)

func TestLargest(t *testing.T) {
	beside := func(database int64, pattern string, count int, each int64) map[string]int64 {
		sizes := map[string]int64{"data": 0, "data/bot.db": database}
		for i := range count {
			sizes[fmt.Sprintf(pattern, i)] = each
		}
		return sizes
	}
	for want, sizes := range map[string]map[string]int64{
		`"data/bot.db" has 400 MiB`:                       beside(400<<20, "data/users/%d", 1000, 100),
		`"data/c" has 300 MiB, "data/bot.db" has 200 MiB`: beside(200<<20, "data/c/%d/image", 300, 1<<20),
		`"data/users" has 9000 files`:                     beside(10<<20, "data/users/%d", 9000, 100),
		`no path has a fifth of them`:                     beside(0, "%d.db", 10, 50<<20),
	} {
		if got := Largest(maps.All(sizes)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
