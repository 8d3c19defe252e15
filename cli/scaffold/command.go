// Package scaffold (not public API) is `botnode new`: it writes the directory of a new bot.
package scaffold

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/internal/operator/errs"
)

// Command is `botnode new`. version is botnode's, without a "v".
func Command(version string) *cobra.Command {
	var clone string
	cmd := &cobra.Command{
		Use:   "new DIRECTORY",
		Short: "Create a Go bot project with a test and a Dockerfile",
		Long: `Create a directory with a small bot, a test, a Dockerfile and a go.mod. The directory must not
exist yet. Its name becomes the name of the module and the binary. Go must be installed.

If this binary was built from a clone of botnode, go.mod points to that clone with a replace
directive. Otherwise go.mod requires the published botnode module at this binary's version.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return nil
			}
			return usagef("expected one directory name, as in `%s mybot`", cmd.CommandPath())
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := filepath.Clean(args[0])
			from, err := findSource(clone, version)
			if err != nil {
				return err
			}
			if err := create(cmd.Context(), dir, from); err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), nextSteps, dir)
			return err
		},
	}
	cmd.Flags().StringVar(&clone, "clone", "", "build the bot against the clone of botnode in this `directory`")
	return cmd
}

const nextSteps = `created %s. In that directory:

    go test          # kills the leader between two commands
    go run . dev     # type /hello to the bot, without Discord
    BOTNODE_TOKEN=... go run . start --bootstrap            # on this computer
    BOTNODE_TOKEN=... botnode setup root@a root@b root@c    # on your servers
`

// usageError is a mistake in what was typed, for the exit code.
type usageError string

func (e usageError) Error() string { return string(e) }
func (usageError) Unwrap() error   { return errs.ErrBadRequest }

func usagef(format string, args ...any) error { return usageError(fmt.Sprintf(format, args...)) }
