// Package input (not public API) reads what a user has set: flags, BOTNODE_ variables, the configuration file, and
// files with secrets.
//
// One table of flags (flagtable.go) makes the flags, the variables, the keys of the configuration file, completion and
// docs/reference.md, so that they can't differ. A flag overrides the environment, and the environment overrides the
// file.
package input
