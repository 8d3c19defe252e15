package packages

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
)

// A wheel has the binary among its scripts, which pip copies to where programs go. So no Python runs in between.

// semanticVersion matches the versions that Python has a spelling for. Its groups are the numbers, and the kind and the
// number of a prerelease.
var semanticVersion = regexp.MustCompile(`^(\d+\.\d+\.\d+)(?:-(alpha|beta|rc)\.?(\d+))?$`)

// pythonVersion returns a version as Python spells it (PEP 440).
func pythonVersion(version string) (string, error) {
	parts := semanticVersion.FindStringSubmatch(version)
	if parts == nil {
		return "", fmt.Errorf("a wheel can't have the version %q: use one like 1.2.3 or 1.2.3-rc.1", version)
	}
	kinds := map[string]string{"alpha": "a", "beta": "b", "rc": "rc"}
	return parts[1] + kinds[parts[2]] + parts[3], nil
}

// Wheel returns the wheel that has a system's binary.
func (r *Release) Wheel(s System, binary []byte) (File, error) {
	version, err := pythonVersion(r.Version)
	if err != nil {
		return File{}, err
	}
	name := "botnode-" + version
	info := name + ".dist-info/"
	metadata := fmt.Sprintf("Metadata-Version: 2.1\nName: botnode\nVersion: %s\nSummary: %s\nHome-page: %s\n"+
		"License: %s\n", version, summary, homepage, license)
	format := []byte("Wheel-Version: 1.0\nGenerator: botnode\nRoot-Is-Purelib: false\n")
	for _, platform := range s.wheelPlatforms {
		format = fmt.Appendf(format, "Tag: py3-none-%s\n", platform)
	}
	files := []File{
		{Name: name + ".data/scripts/" + s.Program(), Content: binary, Executable: true},
		{Name: info + "LICENSE", Content: r.License},
		{Name: info + "METADATA", Content: []byte(metadata)},
		{Name: info + "WHEEL", Content: format},
	}
	content, err := Zip(append(files, record(info+"RECORD", files)), r.Time)
	return File{Name: name + "-py3-none-" + strings.Join(s.wheelPlatforms, ".") + ".whl", Content: content}, err
}

// record returns the file that lists a wheel's files with their hashes and sizes, and itself without them.
func record(name string, files []File) File {
	var lines []byte
	for _, f := range files {
		sum := sha256.Sum256(f.Content)
		hash := base64.RawURLEncoding.EncodeToString(sum[:])
		lines = fmt.Appendf(lines, "%s,sha256=%s,%d\n", f.Name, hash, len(f.Content))
	}
	return File{Name: name, Content: fmt.Appendf(lines, "%s,,\n", name)}
}
