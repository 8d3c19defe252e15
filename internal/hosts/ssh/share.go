package ssh

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
)

// This file lets all runs of ssh for one host share one login, also those of the next command.

// keepShared is how long a shared connection outlives its last use. It is longer than limitWindow, so that commands in
// a row never make two logins that a firewall counts together.
const keepShared = "40s"

// plainFolder matches a folder for sockets. A socket's path has at most 103 bytes on macOS, of which the socket's name
// takes 17, and ssh 17 more. ssh would interpret characters such as % and $.
var plainFolder = regexp.MustCompile(`^/[\w./-]{0,68}$`)

// socketFolder returns a folder that only the user can enter. It returns "" if connections can't be shared.
func socketFolder() string {
	if !hasSharing {
		return ""
	}
	name := fmt.Sprint("botnode-ssh-", os.Getuid())
	dir := filepath.Join(os.TempDir(), name)
	if !plainFolder.MatchString(dir) {
		dir = filepath.Join("/tmp", name)
	}
	_ = os.Mkdir(dir, 0o700) // it may exist
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() || info.Mode().Perm() != 0o700 || !isOwn(info) {
		return ""
	}
	return dir
}

// socketOf returns the socket of the shared connection to a host, or "" if there can be none. Its name depends on all
// of the user's settings for the host: ssh's own %C is the same for equal addresses behind different jump hosts.
func socketOf(ctx context.Context, h Host) string {
	dir := socketFolder()
	if dir == "" {
		return ""
	}
	settings, err := command(ctx, h, []string{"-G"}).Output()
	if err != nil { // the login reports what is wrong
		return ""
	}
	return filepath.Join(dir, shortHash(string(settings)))
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// sharingOptions make ssh use the connection at socket. With mayOpen, ssh opens that connection if there is none. It
// then serves tunnels too, so it is impatient.
func sharingOptions(socket string, mayOpen bool) []string {
	switch {
	case !hasSharing:
		return nil
	case socket == "":
		return []string{"-o", "ControlPath=none"}
	case !mayOpen:
		return []string{"-o", "ControlPath=" + socket, "-o", "ControlMaster=no", "-o", "ControlPersist=no"}
	}
	return slices.Concat(impatient,
		[]string{"-o", "ControlPath=" + socket, "-o", "ControlMaster=auto", "-o", "ControlPersist=" + keepShared})
}

// usersConnection makes ssh use a shared connection that the user has opened, and never open one in the user's name.
var usersConnection = []string{"-o", "ControlMaster=no"}

// hasUsersConnection reports whether the user's own ControlMaster is logged in to a host.
func hasUsersConnection(ctx context.Context, h Host) bool {
	return hasSharing && command(ctx, h, []string{"-O", "check"}).Run() == nil
}

// isOpen reports whether there is a shared connection at socket.
func isOpen(socket string) bool {
	_, err := os.Lstat(socket)
	return err == nil
}

// command returns ssh with its arguments. Of two values for one option ssh takes the first, so options win over
// commonOptions.
func command(ctx context.Context, h Host, options []string, line ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ssh", slices.Concat(options, commonOptions, h.arguments(), line)...)
	cmd.WaitDelay = stderrWait
	return cmd
}
