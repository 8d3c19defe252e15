package testproc

import (
	"testing"

	"github.com/botnode/botnode/internal/network/freeport"
)

// FreeAddr is freeport.Addr for a test that needs an address before it listens, or listens there twice.
func FreeAddr(t testing.TB) string {
	t.Helper()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}
