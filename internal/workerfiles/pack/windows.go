package pack

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file makes a folder and a command from Windows fit for nodes that run Linux.

const windows = "windows"

// The modes of files in git's index.
const (
	executableMode = "100755"
	linkMode       = "120000"
	submoduleMode  = "160000"
)

// asOnLinux gives a file what a checkout on Windows loses: its mode, that it is a link, and a script's line ends.
func (p *packer) asOnLinux(f *fileset.File) {
	if f.Kind == fileset.Folder || f.Kind == fileset.Link {
		return
	}
	switch p.modes[f.Path] {
	case linkMode: // git has written the target into a plain file
		f.Kind = fileset.Link
		return
	case executableMode:
		f.Kind = fileset.Executable
	}
	isShell := filekind.Is(f.Path, filekind.Script)
	if !isShell && f.Kind != fileset.Executable {
		return
	}
	text := bytesOf(f)
	first, _, _ := bytes.Cut(text, []byte("\n"))
	if (isShell || bytes.HasPrefix(first, []byte("#!"))) && bytes.HasSuffix(first, []byte("\r")) {
		f.Contents = fileset.Of(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
	}
}

func bytesOf(f *fileset.File) []byte {
	text, _ := io.ReadAll(f.Reader()) // reading from memory can't fail
	return text
}

var (
	// optionName matches what precedes the value in a word such as --env-file=config\.env.
	optionName = regexp.MustCompile(`^--?[\w-]+=`)
	// onDrive matches a path that begins with a drive.
	onDrive = regexp.MustCompile(`^[A-Za-z]:[\\/]`)
	// windowsProgram matches a program, written with slashes, that only Windows has.
	windowsProgram = regexp.MustCompile(`(?i)\.(exe|bat|cmd|ps1)$|^py$|venv/Scripts/[\w.]+$`)
)

// CommandForNodes returns a command that was typed on the given system, in the bot's folder dir, as the nodes need it.
// On Windows a word gets slashes if it names something in dir, or a script that a build may yet make.
func CommandForNodes(system, dir string, command []string) ([]string, error) {
	if system != windows || len(command) == 0 {
		return command, nil
	}
	fitted := slices.Clone(command)
	for i, word := range command {
		option := optionName.FindString(word)
		name := strings.ReplaceAll(word[len(option):], `\`, "/")
		if onDrive.MatchString(name) || i == 0 && windowsProgram.MatchString(name) {
			return nil, errs.WithHint(fmt.Errorf("%s is of Windows, and the nodes run Linux", word),
				`name the program as Linux does, and files from the bot's folder on, as in: node src\index.js, `+
					"or python bot.py; the nodes make their own virtual environment")
		}
		isScript := filekind.Is(name, filekind.Source|filekind.Script) && !strings.Contains(name, " ")
		if isScript || !path.IsAbs(name) && exists(filepath.Join(dir, name)) {
			fitted[i] = option + name
		}
	}
	return fitted, nil
}
