package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
)

// randomShards returns the zero value now and then.
func randomShards(r *rand.Rand) ShardList {
	total := r.IntN(13)
	if total == 0 {
		return ShardList{}
	}
	list, _ := NewShardList(r.Perm(total)[:1+r.IntN(total)], total)
	return list
}

func TestShardListsAgreeWithTheirGuilds(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		a, b := randomShards(r), randomShards(r)
		overlaps, isWithin := false, true
		for n := range a.orAll().Total * b.orAll().Total {
			if guild := discord.Snowflake(n << 22); a.HasGuild(guild) {
				overlaps = overlaps || b.HasGuild(guild)
				isWithin = isWithin && b.HasGuild(guild)
			}
		}
		if a.Overlaps(b) != overlaps || a.isWithin(b.orAll()) != isWithin {
			t.Fatalf("%#v and %#v: want overlap %v, and within %v", a, b, overlaps, isWithin)
		}
	}
}

func TestNewShardList(t *testing.T) {
	for _, c := range []struct {
		ids   []int
		total int
		want  string
	}{
		{[]int{5, 2, 0, 1, 2}, 6, "0-2,5"},
		{[]int{0, 2}, 3, "0,2"},
		{nil, 2, ""},
		{[]int{2}, 2, ""},
		{[]int{-1}, 2, ""},
		{[]int{0}, 0, ""},
		{[]int{0}, MaxShards + 1, ""},
	} {
		if got, err := NewShardList(c.ids, c.total); got.String() != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%v of %d: %q, %v", c.ids, c.total, got, err)
		}
	}
}

func TestParseRanges(t *testing.T) {
	for setting, want := range map[string]string{
		"": "[]", PartsOfManager: "[]", "1": "[0]", "3": "[0 1 2]", "4/12": "[0-2 3-5 6-8 9-11]", "3/4": "[0 1 2-3]",
	} {
		if got, err := ParseRanges(setting); err != nil || fmt.Sprint(got) != want {
			t.Errorf("%q: %v, %v", setting, got, err)
		}
	}
	for setting := range strings.SplitSeq("0|-1|129|4/3|4/|/4|1/2/3|1/65537|2.5| 2|Manager|99999999999999999999", "|") {
		if got, err := ParseRanges(setting); err == nil {
			t.Errorf("%q is read as %v", setting, got)
		}
	}
}

func TestRangesHaveEachShardOnce(t *testing.T) {
	const alphabet = "0112345//-+ "
	r := rand.New(rand.NewPCG(3, 4))
	for range 5000 {
		setting := make([]byte, 1+r.IntN(6))
		for i := range setting {
			setting[i] = alphabet[r.IntN(len(alphabet))]
		}
		ranges, err := ParseRanges(string(setting))
		if err != nil {
			continue
		}
		total, next := ranges[0].Total, 0
		for _, shards := range ranges {
			size := len(shards.IDs)
			isEven := size == total/len(ranges) || size == total/len(ranges)+1
			if !shards.isValid() || !isEven || shards.IDs[0] != next || shards.IDs[size-1] != next+size-1 {
				t.Fatalf("%q: %v", setting, ranges)
			}
			next += size
		}
		if next != total {
			t.Fatalf("%q: %v", setting, ranges)
		}
	}
}
