package cli

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/internal/durable"
)

// outFlag adds --out to a command whose output is confidential. A shell's > keeps the file's mode
// and truncates it first, so a failing command would destroy the old secret.
func outFlag(c *cobra.Command) *string {
	return c.Flags().String("out", "", "write to a `FILE` that only you may read, in place of standard output; it stays as it is if the command fails")
}

// output calls write with standard output, or with the file of --out. The file is replaced only once it is complete.
func (p *printer) output(path string, write func(w io.Writer) error) error {
	if path == "" {
		return write(p.out)
	}
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return usagef("--out %s: it is there, and no regular file", path)
	}
	return durable.Create(filepath.Dir(path), ".botnode-out-*", func(f *os.File) (string, error) {
		w := bufio.NewWriter(f)
		err := write(w)
		return filepath.Base(path), errors.Join(err, w.Flush())
	})
}

// withOut gives a command --out, for what it prints.
func (p *printer) withOut(c *cobra.Command) *cobra.Command {
	out, run := outFlag(c), c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		return p.output(*out, func(w io.Writer) error {
			if *out != "" {
				p.out, p.style, p.file = w, style{}, *out
			}
			return run(cmd, args)
		})
	}
	return c
}

// shownOnce tells the user where a secret went that can't be shown again.
func (p *printer) shownOnce() string {
	if p.file != "" {
		return "it is in " + p.file + ", and nowhere else"
	}
	return "it is not shown again:"
}
