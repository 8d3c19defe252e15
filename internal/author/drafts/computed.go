package drafts

import (
	"context"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// txnKey is the key under which a handler's context has its *Txn.
type txnKey struct{}

// WithContext returns a context that has the transaction, for Computed.
func (t *Txn) WithContext(ctx context.Context) context.Context {
	return context.WithValue(ctx, txnKey{}, t)
}

// Computed returns one of the program's keys that the handler of ctx has both read and written in this run, as
// Increment and Update do. Another run of the handler may compute a different value for such a key.
func Computed(ctx context.Context) (key string, found bool) {
	t, ok := ctx.Value(txnKey{}).(*Txn)
	if !ok {
		return "", false
	}
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	for _, key := range t.order {
		_, read := t.reads[key]
		_, updated := t.updateReads[key]
		wasRead := read || updated
		if wasRead && !strings.HasPrefix(key, fsm.ReservedPrefix) {
			return key, true
		}
	}
	return "", false
}
