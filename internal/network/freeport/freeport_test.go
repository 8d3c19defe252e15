package freeport

import (
	"net/netip"
	"runtime"
	"testing"
)

func TestAddrsDifferAndStayReserved(t *testing.T) {
	seen := map[string]bool{}
	for range 300 {
		addr, err := Addr()
		if err != nil || seen[addr] {
			t.Fatalf("%s again, or %v", addr, err)
		}
		seen[addr] = true
		if _, ok := reserve(int(netip.MustParseAddrPort(addr).Port())); ok && runtime.GOOS == "linux" {
			t.Fatalf("%s was reserved twice", addr)
		}
	}
}
