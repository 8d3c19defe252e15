package disk

import "golang.org/x/sys/windows"

// SpaceOf returns the room on the disk of a folder; false if the system doesn't say.
func SpaceOf(dir string) (s Space, known bool) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return s, false
	}
	err = windows.GetDiskFreeSpaceEx(name, &s.Free, &s.Total, nil)
	return s, err == nil && s.Total > 0
}
