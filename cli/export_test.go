package cli

// What the tests of package cli_test need.
var (
	ImportKeys = importKeys
	StateFiles = stateFiles
)
