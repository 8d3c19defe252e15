// Package browser opens a page in the user's web browser.
package browser

import (
	"os/exec"
	"runtime"
)

// Open opens an address in the user's browser.
func Open(url string) error {
	name := "xdg-open"
	args := []string{url}
	switch runtime.GOOS {
	case "darwin":
		name = "open"
	case "windows":
		name = "rundll32"
		args = []string{"url.dll,FileProtocolHandler", url}
	}
	cmd := exec.Command(name, args...) //nolint:noctx // the browser outlives this program
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // it ends as soon as the browser has the address
	return nil
}
