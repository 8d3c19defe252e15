package cli_test

import (
	"testing"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/demo"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/cli/scaffold"
)

// TestReference: docs/reference.md has every flag, command, route, limit and metric.
func TestReference(t *testing.T) {
	cli.CheckReference(t, scaffold.Command(""), demo.Command(), dev.Command(nil, nil))
}
