package cluster

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/trust"
)

// TestAnIdleNodeSaysHowItCanJoin: where its admin API has no certificate yet, nobody
// can tell it to join.
func TestAnIdleNodeSaysHowItCanJoin(t *testing.T) {
	t.Parallel()
	chain, err := trust.OpenKeychain(new(trust.Memory), "n1")
	if err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]string{
		"127.0.0.1:7201": "botnode join --http http://127.0.0.1:7201",
		"10.0.0.1:7201":  "--join PEER_HOST:PORT --join-token-file",
	} {
		o := Options{HTTPAddr: addr, Keys: &keys.Keys{Keychain: chain}}
		if got := o.joinHint(); !strings.Contains(got, want) {
			t.Errorf("%s: %s", addr, got)
		}
	}
	o := Options{HTTPAddr: "10.0.0.1:7201", Keys: new(keys.Keys)}
	if got := o.joinHint(); !strings.Contains(got, "join --http http://10.0.0.1:7201") {
		t.Errorf("without TLS: %s", got)
	}
}
