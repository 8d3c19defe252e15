package scaffold

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/botnode/botnode/internal/operator/errs"
)

// templates has one template for each file of a new bot. The suffix .tmpl hides the templates from Go's tools.
//
//go:embed template/*.tmpl
var templates embed.FS

// create makes a bot's directory. After an error it leaves nothing behind.
func create(ctx context.Context, dir string, from source) error {
	if err := checkName(filepath.Base(dir)); err != nil {
		return err
	}
	switch err := os.Mkdir(dir, 0o755); {
	case errors.Is(err, os.ErrExist):
		return usagef("%q already exists: choose another name, or remove it", dir)
	case errors.Is(err, os.ErrNotExist):
		return usagef("the directory %q doesn't exist: create it first", filepath.Dir(dir))
	case err != nil:
		return err
	}
	err := write(dir, from)
	if err == nil {
		err = require(ctx, dir, from)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	return nil
}

func write(dir string, from source) error {
	all, err := template.ParseFS(templates, "template/*.tmpl")
	if err != nil {
		return err
	}
	for _, t := range all.Templates() {
		var text strings.Builder
		if err := t.Execute(&text, map[string]any{"Name": filepath.Base(dir), "From": from}); err != nil {
			return err
		}
		file := filepath.Join(dir, strings.TrimSuffix(t.Name(), ".tmpl"))
		if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// require runs the go command to complete the new bot's go.mod and go.sum. With the checksums from a clone of botnode,
// this needs no network. `go mod tidy` isn't used, because it would download what the dependencies' own tests import.
func require(ctx context.Context, dir string, from source) error {
	if from.Clone != "" {
		sums, err := os.ReadFile(filepath.Join(from.Clone, "go.sum"))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o644); err != nil {
			return err
		}
	}
	var said strings.Builder
	cmd := exec.CommandContext(ctx, "go", "get", "-t", ".")
	cmd.Dir = dir
	cmd.Stderr = &said
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	switch err := cmd.Run(); {
	case err == nil:
		return nil
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("go not found in PATH: install Go from https://go.dev/dl")
	case from.Clone == "":
		err = fmt.Errorf("can't download %s %s: %w\n%s", module, from.Version, err, strings.TrimSpace(said.String()))
		return errs.WithHint(err, "to use a local clone of botnode, pass --clone DIRECTORY")
	default:
		return fmt.Errorf("can't download the bot's dependencies: %w\n%s", err, strings.TrimSpace(said.String()))
	}
}
