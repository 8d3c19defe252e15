package cache

import (
	"fmt"
	"testing"
)

// peopled returns a GUILD_CREATE that names so many people, from a user on, with a presence each.
func peopled(from, people int) []byte {
	out := []byte(`{"presences":[`)
	for i := range people {
		out = fmt.Appendf(out, `{"user":{"id":"%d"},"status":"online"},`, from+i)
	}
	out = append(out[:len(out)-1], `],"id":"40","name":"crowd","members":[`...)
	for i := range people {
		out = fmt.Appendf(out, `{"user":{"id":"%d","username":"user %d","avatar":"%0300d"},"roles":["40"]},`, from+i, i, i)
	}
	return append(out[:len(out)-1], `],"channels":[{"id":"41","type":0}],"voice_states":[{"user_id":"7","channel_id":"41"}]}`...)
}

// TestAGuildInSteps is the same in the end as one that is taken at once, and unavailable until then.
// No step looks at more people than it may.
func TestAGuildInSteps(t *testing.T) {
	const people, most = 3000, 100
	once, steps := New(everything()), New(everything())
	for _, from := range []int{1, people / 2} { // the second time half of them are known
		d := peopled(from, people)
		s := Slice(d).Slices
		once.ApplySliced(1, 2, "GUILD_CREATE", d, s)
		var a Arrival
		if !a.Begin(steps, 1, 2, "GUILD_CREATE", d, s) {
			t.Fatalf("%d bytes are taken at once", len(d))
		}
		for whole := false; !whole; {
			if away, in := steps.Home(40); !away || !in {
				t.Fatalf("half of the guild is shown as the whole: %+v", a)
			}
			before := steps.seq
			whole = a.Step(steps, d, s, most)
			if n := steps.seq - before; n > 2*most { // a member and its user
				t.Fatalf("a step writes %d objects", n)
			}
			check(t, steps)
		}
		if a != (Arrival{}) || steps.Digest() != once.Digest() {
			t.Errorf("%+v: the steps end with another cache", a)
		}
	}
}

// TestSmallGuildsAreTakenAtOnce, and so are those of whose people nothing is kept.
func TestSmallGuildsAreTakenAtOnce(t *testing.T) {
	lonely := everything()
	lonely[Members].Mode, lonely[Presences].Mode = Off, Off
	for name, c := range map[string]struct {
		of     Policies
		event  string
		people int
	}{
		"few": {everything(), "GUILD_CREATE", 10}, "nobody is kept": {lonely, "GUILD_CREATE", 3000}, "another event": {everything(), "GUILD_UPDATE", 3000},
	} {
		d := peopled(1, c.people)
		if a := new(Arrival); a.Begin(New(c.of), 0, 1, c.event, d, Slice(d).Slices) {
			t.Error(name)
		}
	}
}
