package drafts

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

// A program that was rolled back updates a value to which its newer version has added a field.
func TestUpdateKeepsTheFieldsOfANewerVersion(t *testing.T) {
	type older struct{ Coins int }
	type withoutEmail struct {
		Coins int
		Email string `json:",omitempty"`
	}
	l := newLedger(t)
	l.write(fsm.KVChange{Key: "user", Value: []byte(`{"Coins":1,"Email":"a@b.c","Level":7}`)})
	expect := func(kv *Txn, err error, want string) {
		t.Helper()
		if code := l.commit(kv); err != nil || code != fsm.OK || l.all()["user"] != want {
			t.Errorf("the store has %s, want %s; commit: %v, error: %v", l.all()["user"], want, code, err)
		}
	}

	kv := l.kv()
	_, err := update(kv, "user", func(u *older) error {
		u.Coins++
		return nil
	})
	expect(kv, err, `{"Coins":2,"Email":"a@b.c","Level":7}`)

	// That is how store.md removes a field on purpose.
	kv = l.kv()
	_, err = update(kv, "user", func(u *withoutEmail) error {
		u.Email = ""
		return nil
	})
	expect(kv, err, `{"Coins":2,"Level":7}`)
}
