package trust

import (
	"slices"
	"testing"
)

func TestAnEndedEnrolmentOutlastsOldStatesAndRestarts(t *testing.T) {
	disk := new(Memory)
	k := found(t, "c1", disk)
	for _, state := range []Enrolments{
		{Count: 3, Current: []uint64{1, 2, 3}},
		{Count: 4, Current: []uint64{1, 4, 3}}, // 4 has taken the place of 2
		{Count: 2, Current: []uint64{1, 2}},    // the log is applied again
		{Count: 5, Current: []uint64{1, 3, 4}}, // 5 has come and gone
		{Count: 1, Current: []uint64{1}},
	} {
		if err := k.LearnEnrolments(state); err != nil {
			t.Fatal(err)
		}
	}
	k, err := OpenKeychain(disk, "joe")
	if err != nil {
		t.Fatal(err)
	}
	ended := slices.DeleteFunc([]uint64{1, 2, 3, 4, 5, 6}, func(number uint64) bool { return !k.HasEnded(number) })
	if want := []uint64{2, 5}; !slices.Equal(ended, want) {
		t.Errorf("%v have ended, want %v", ended, want)
	}
}
