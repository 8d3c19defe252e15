// Package compiled tells for which system and processor a program was compiled. It reads the file's headers, and never
// runs it.
package compiled

import (
	"cmp"
	"debug/elf"
	"debug/macho"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/botnode/botnode/internal/operator/errs"
)

// Target is what a program needs of a machine.
type Target struct {
	// System and Processor are named as by GOOS and GOARCH. Only a program in the format ELF has a Processor.
	System, Processor string
	// Loader is the path of the dynamic linker, or "" for a static program.
	Loader string
}

var processors = map[elf.Machine]string{
	elf.EM_X86_64: "amd64", elf.EM_386: "386", elf.EM_AARCH64: "arm64", elf.EM_ARM: "arm",
}

// runsAlso has the processors that Check knows, each with the older one whose programs it may run too.
var runsAlso = map[string]string{"amd64": "386", "arm64": "arm"}

var systemNames = map[string]string{"linux": "Linux", "darwin": "macOS", "windows": "Windows"}

// TargetOf returns the target of a file. It returns false for all but a compiled program, such as for a script.
func TargetOf(path string) (Target, bool) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return Target{}, false
	}
	f, err := os.Open(path)
	if err != nil {
		return Target{}, false
	}
	defer func() { _ = f.Close() }() // it was only read
	if program, err := elf.NewFile(f); err == nil {
		return targetOfELF(program), true
	}
	start := make([]byte, 4)
	_, _ = f.ReadAt(start, 0) // a shorter file matches nothing
	switch {
	case binary.LittleEndian.Uint32(start) == macho.Magic64, binary.BigEndian.Uint32(start) == macho.MagicFat:
		return Target{System: "darwin"}, true
	case string(start[:2]) == "MZ" && start[3] == 0:
		return Target{System: "windows"}, true
	}
	return Target{}, false
}

func targetOfELF(program *elf.File) Target {
	const longestPath = 4096
	otherName := strings.ToLower(strings.TrimPrefix(program.Machine.String(), "EM_"))
	t := Target{System: "linux", Processor: cmp.Or(processors[program.Machine], otherName)}
	if program.OSABI != elf.ELFOSABI_NONE {
		t.System = strings.ToLower(strings.TrimPrefix(program.OSABI.String(), "ELFOSABI_"))
	}
	for _, segment := range program.Progs {
		if segment.Type == elf.PT_INTERP {
			path, _ := io.ReadAll(io.LimitReader(segment.Open(), longestPath)) // a damaged file fails at its start
			t.Loader = strings.TrimRight(string(path), "\x00")
		}
	}
	return t
}

// Check returns an error, with its cure, if the program surely can't run on a server. processor is "" if it is unknown.
func (t Target) Check(system, processor string) error {
	older, isKnown := runsAlso[processor]
	processorDiffers := isKnown && t.Processor != "" && t.Processor != processor && t.Processor != older
	systemDiffers := systemNames[system] != "" && t.System != system
	if !systemDiffers && !processorDiffers {
		return nil
	}
	return errs.WithHint(
		fmt.Errorf("the bot's program is compiled for %s, and the server is %s",
			describe(t.System, t.Processor), describe(system, processor)),
		fmt.Sprintf("compile it for the server, in Go with `CGO_ENABLED=0 GOOS=%s GOARCH=%s go build`",
			system, cmp.Or(processor, "amd64")))
}

func describe(system, processor string) string {
	name := cmp.Or(systemNames[system], system)
	if processor == "" {
		return name
	}
	return name + " on " + processor
}
