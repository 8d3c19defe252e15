// Package scaffold is `botnode new`: it writes the directory of a new bot.
package scaffold

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
)

// Command is `botnode new`. version is botnode's, without a "v".
func Command(version string) *cobra.Command {
	var clone string
	cmd := &cobra.Command{
		Use:   "new DIRECTORY",
		Short: "Write a new bot in Go, with a test and a Dockerfile",
		Long: `New makes a directory with a small bot, its test, a Dockerfile and a go.mod. The directory must not
exist. Its name becomes that of the module and of the program. It needs Go.

If this program was built in a clone of botnode, the bot uses that clone, by a replace line in its
go.mod. Otherwise it uses the published module of this version.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return nil
			}
			return usagef("name one directory, as in `%s mybot`", cmd.CommandPath())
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
    BOTNODE_TOKEN=... go run . start --bootstrap
`

// usageError is a mistake in what was typed, for the exit code.
type usageError string

func (e usageError) Error() string { return string(e) }
func (usageError) Unwrap() error   { return admin.ErrBadRequest }

func usagef(format string, args ...any) error { return usageError(fmt.Sprintf(format, args...)) }
