package fileset

import (
	"path"
	"slices"
)

var sourceExtensions = []string{".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx", ".py"}

// IsSource reports whether a file has source code in JavaScript, TypeScript or Python.
func IsSource(name string) bool { return slices.Contains(sourceExtensions, path.Ext(name)) }
