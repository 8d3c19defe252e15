package main

import (
	"io"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // a format of nfpm.Get
	_ "github.com/goreleaser/nfpm/v2/rpm" // a format of nfpm.Get
)

// pack makes the deb or the rpm of an architecture.
func (r *release) pack(format, arch, stage string) error {
	values := map[string]string{"VERSION": r.Version, "ARCH": arch, "STAGE": stage}
	config, err := nfpm.ParseFileWithEnvMapping("deploy/package/nfpm.yaml", func(name string) string {
		return values[name]
	})
	if err != nil {
		return err
	}
	info, err := config.Get(format)
	if err != nil {
		return err
	}
	info.MTime = r.Time
	for _, c := range info.Contents {
		c.FileInfo.MTime = r.Time
	}
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	return r.create(packager.ConventionalFileName(info), func(w io.Writer) error { return packager.Package(info, w) })
}
