// Package integration has the scenarios that need a kernel: signals, disks, ports, memory, a shell, other programs and
// older versions. The nodes are real processes. No test here asserts how fast something happens; test/scenario does.
package integration
