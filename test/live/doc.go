// Package live boots a Debian with systemd, and one with Docker's engine, and does there what
// docs/install.md tells an operator to do. The machines are emulated, so that their systemd and
// their kernel are their own. `.ci/release live` makes their disks and runs the tests.
package live
