package cli

import (
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/start"
)

// What the tests of package cli_test need.
var (
	ImportKeys = inspect.ImportKeys
	StateFiles = start.StateFiles
)
