package compiled

import (
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// header returns the smallest program for Linux that names a dynamic linker.
func header(machine elf.Machine) string {
	const loader = "/lib/ld.so\x00"
	text, _ := binary.Append(nil, binary.LittleEndian, struct {
		File    elf.Header64
		Segment elf.Prog64
	}{
		elf.Header64{
			Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Machine: uint16(machine), Version: 1,
			Phoff: 64, Phentsize: 56, Phnum: 1,
		},
		elf.Prog64{Type: uint32(elf.PT_INTERP), Off: 120, Filesz: uint64(len(loader))},
	})
	return string(text) + loader
}

func TestWhatRunsOnLinuxWithAMD64(t *testing.T) {
	for _, tc := range []struct{ contents, want string }{
		{header(elf.EM_X86_64), "/lib/ld.so <nil>"},
		{header(elf.EM_386), "<nil>"},
		{header(elf.EM_AARCH64), "for Linux on arm64, and the server is Linux on amd64"},
		{header(elf.EM_RISCV), "for Linux on riscv,"},
		{"\xcf\xfa\xed\xfe", "for macOS,"},
		{"MZ\x90\x00", "for Windows,"},
		{"MZ=1; exec node .", "not compiled"},
		{"\x7fELF", "not compiled"},
		{"", "not compiled"},
	} {
		path := filepath.Join(t.TempDir(), "bot")
		if err := os.WriteFile(path, []byte(tc.contents), 0o600); err != nil {
			t.Fatal(err)
		}
		got := "not compiled"
		if target, ok := TargetOf(path); ok {
			got = fmt.Sprint(target.Loader, " ", target.Check("linux", "amd64"))
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%q, want %q", got, tc.want)
		}
	}
}

func TestThisProgramRunsHere(t *testing.T) {
	target, ok := TargetOf(os.Args[0])
	if err := target.Check(runtime.GOOS, runtime.GOARCH); !ok || err != nil {
		t.Errorf("%+v, %v, %v", target, ok, err)
	}
}
