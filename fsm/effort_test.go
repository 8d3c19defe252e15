package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/botnode/botnode/discord"
)

func TestEffortCountsBytesAndWritesOfEntriesAlone(t *testing.T) {
	const members = 200
	list := make([][]byte, members)
	for i := range list {
		list[i] = fmt.Appendf(nil, `{"user":{"id":"%d"}}`, i+1)
	}
	guild := fmt.Appendf(nil, `{"id":"40","members":[%s]}`, bytes.Join(list, []byte(",")))
	ofBytes := int64(len(guild)) * effortOfByte
	b := setup(t)
	send := func(s int64) int64 {
		before := b.Effort()
		b.must(events(1, s-1, Event{S: s, Type: discord.EventGuildCreate, Guild: 40, Raw: guild}))
		return b.Effort() - before
	}
	if got, want := send(2), ofBytes+2*members*effortOfWrite; got < want {
		t.Errorf("a new guild takes %d ns, want %d for its bytes, members and users", got, want)
	}

	snap := b.snapshot()
	next := b.next
	b = newBench(t)
	if err := b.Restore(bytes.NewReader(snap)); err != nil {
		t.Fatal(err)
	}
	b.next = next
	if got := send(3); got < ofBytes || got > 2*ofBytes {
		t.Errorf("after a restore the same guild takes %d ns, want about %d for its bytes", got, ofBytes)
	}
}

// A bot that inserts an entry into a JSON file makes a patch of a few bytes, which every node applies by copying the
// rest of the file.
func TestEffortCountsWhatAPatchCopies(t *testing.T) {
	const size = 1 << 20
	contents := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(contents)
	b := filesBench(t)
	write := func(text string) int64 {
		before := b.Effort()
		b.must(b.writes(ToFiles, filesOf("data/a.json", text))...)
		return b.Effort() - before
	}
	write(string(contents))
	if got := write(string(contents) + "appended"); got > size/4*effortOfCopiedByte {
		t.Errorf("an append takes %d ns, although the file's blocks stay as they are", got)
	}
	if got := write("inserted" + string(contents)); got < size*effortOfCopiedByte || got > 2*size*effortOfCopiedByte {
		t.Errorf("an insertion takes %d ns, want about %d", got, size*effortOfCopiedByte)
	}
}
