// Package ci tests the scripts in .ci: what `make check` chooses to run, and that no run says "all passed" if it has
// left something out. The scripts run in a small repository of their own.
package ci
