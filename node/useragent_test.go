package node_test

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestGatewayIsToldTheVersion(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		o := keeperOptions(t, "", nil)
		o.Version = "1.2.3"
		l, ctx := labtest.Settled(t, o, "joe")
		ledger := l.Discord().Ledger()
		must(t, ledger.WaitSessions(ctx, 2))
		for _, identify := range ledger.Identifies() {
			if !strings.HasSuffix(identify.UserAgent, ", 1.2.3)") {
				t.Errorf("shard %d has sent the User-Agent %q", identify.Shard[0], identify.UserAgent)
			}
		}
	})
}
