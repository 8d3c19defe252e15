//go:build linux

package sshlab

import (
	"context"
	"runtime/debug"
	"slices"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// BuildBotnode builds botnode for a laptop, as testproc.Build does. It is static, as that of a release is, so that
// `botnode setup` builds no other for the servers. Turning off cgo would do that too, but compiles most packages anew.
func BuildBotnode(ctx context.Context, root, dir string) (string, error) {
	var flags []string
	own, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(own.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"}) {
		flags = []string{"-ldflags=-linkmode=external -extldflags=-static"}
	}
	return testproc.Build(ctx, root, "./cmd/botnode", dir, flags...)
}
