package terminal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/durable"
)

// OutFlag adds --out to a command whose output is confidential. The flag is safer than a shell's >, which keeps the
// file's mode, and which truncates the file first, so that a failing command would destroy the old secret.
func OutFlag(c *cobra.Command) *string {
	return c.Flags().String("out", "",
		"write to `FILE` (readable only by you) instead of standard output; the file is unchanged if the command fails")
}

// Output calls write with standard output, or with the file of --out. The file is replaced only once it is complete,
// and then the user is told.
func (p *Printer) Output(path string, write func(w io.Writer) error) error {
	if path == "" {
		return write(p.Out)
	}
	existed, err := fileExists(path)
	if err != nil {
		return err
	}
	err = WriteFile(path, true, func(f *os.File) error {
		w := bufio.NewWriter(f)
		err := write(w)
		return errors.Join(err, w.Flush())
	})
	if err == nil && existed && !p.Appends {
		p.Warnf("replaced the existing file %s\n", Visible(path))
	}
	return err
}

// ForceFlag adds --force to a command that passes it to WriteFile.
func ForceFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("force", false, "replace FILE if it exists")
}

// WriteFile calls write with a temporary file, and renames the file to path once it is complete. Without force,
// WriteFile refuses to replace an existing file.
func WriteFile(path string, force bool, write func(f *os.File) error) error {
	free := func() error {
		exists, err := fileExists(path)
		if exists && !force {
			return errs.WithHint(fmt.Errorf("%w: %s already exists", errs.ErrRefused, path),
				"choose another name, or pass --force to replace the file")
		}
		return err
	}
	if err := free(); err != nil {
		return err
	}
	return durable.Create(filepath.Dir(path), ".botnode-out-*", func(f *os.File) (string, error) {
		if err := write(f); err != nil {
			return "", err
		}
		return filepath.Base(path), free() // checked again, because writing may have taken minutes
	})
}

// fileExists reports whether path is a regular file. If path is anything else, such as a link or a device, fileExists
// returns an error, because a rename would replace the link or the device instead of writing to it.
func fileExists(path string) (bool, error) {
	info, err := os.Lstat(path)
	if err == nil && !info.Mode().IsRegular() {
		return false, Usagef("%s exists and is not a regular file", path)
	}
	return err == nil, nil
}

// WithOut adds --out to c, and sends what c prints to that file if the flag is set.
func (p *Printer) WithOut(c *cobra.Command) *cobra.Command {
	out := OutFlag(c)
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		return p.Output(*out, func(w io.Writer) error {
			if *out != "" {
				p.Out = w
				p.Style = Style{}
				p.file = *out
			}
			return run(cmd, args)
		})
	}
	return c
}

// ShownOnce tells the user where a secret went that can't be shown again.
func (p *Printer) ShownOnce() string {
	if p.file != "" {
		return "the only copy is in " + p.file
	}
	return "it won't be shown again:"
}
