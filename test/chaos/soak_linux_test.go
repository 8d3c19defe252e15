package chaos

import (
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"testing"
)

func TestSoakCountsAnonymousMemoryAndNoMappedFile(t *testing.T) {
	const size = 64 << 20
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	growthByMapping := func(fd, flags int) float64 {
		debug.FreeOSMemory() // or the runtime might give back the memory of earlier tests meanwhile
		before, err := anonymousMemory(os.Getpid())
		must(err)
		mapped, err := syscall.Mmap(fd, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, flags|syscall.MAP_POPULATE)
		must(err)
		after, err := anonymousMemory(os.Getpid())
		must(errors.Join(err, syscall.Munmap(mapped)))
		return after - before
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "mapped"))
	must(err)
	defer file.Close()
	must(file.Truncate(size))

	if grown := growthByMapping(int(file.Fd()), syscall.MAP_SHARED); grown > size/2 {
		t.Errorf("a mapped file of %d bytes counts as %.0f", size, grown)
	}
	if grown := growthByMapping(-1, syscall.MAP_PRIVATE|syscall.MAP_ANON); grown < size/2 {
		t.Errorf("%d anonymous bytes count as %.0f", size, grown)
	}
}
