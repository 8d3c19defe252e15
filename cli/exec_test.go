package cli

import (
	"os"
)
