// Package project tests how commands reach a cluster through ssh, against the real sshd of package sshlab.
package project
