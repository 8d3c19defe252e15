package worker

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// maxScript bounds the files that are read as scripts, in bytes.
const maxScript = 64 << 10

// foregroundPM2 matches the commands that run pm2 in the foreground.
var foregroundPM2 = regexp.MustCompile(`\bpm2(-runtime|-docker|-dev| .*--no-daemon)\b`)

// isolatePM2 gives a command that runs the process manager pm2 sockets of its own. It returns the temporary folder with
// those sockets, or "" if the command doesn't run pm2.
//
// Two copies of the worker's program may run at once during a deploy. With shared sockets, the new copy's pm2 would ask
// the old copy's pm2 to start the program, and each would stop the other's program. A command that doesn't run pm2
// keeps the user's usual pm2, which the bot may use to control something else.
func isolatePM2(cmd *exec.Cmd) (string, error) {
	if !runsPM2(cmd) {
		return "", nil
	}
	dir, err := os.MkdirTemp("", "botnode-pm2-") // a path in the data directory may be too long for a socket
	if err != nil {
		return "", fmt.Errorf("can't create a directory for pm2's sockets (TMPDIR sets its location): %w", err)
	}
	cmd.Env = append(cmd.Env,
		"PM2_DAEMON_RPC_PORT="+filepath.Join(dir, "rpc.sock"),
		"PM2_DAEMON_PUB_PORT="+filepath.Join(dir, "pub.sock"),
		"PM2_PID_FILE_PATH="+filepath.Join(dir, "pm2.pid"),
	)
	return dir, nil
}

// runsPM2 reports whether a command runs pm2 in the foreground. It looks at the command line, into the small files that
// the command line names, and into package.json.
func runsPM2(cmd *exec.Cmd) bool {
	for _, path := range append([]string{"package.json", cmd.Path}, cmd.Args[1:]...) {
		if foregroundPM2.MatchString(readScript(cmd.Dir, path)) {
			return true
		}
	}
	return foregroundPM2.MatchString(strings.Join(cmd.Args, " "))
}
