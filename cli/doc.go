// Package cli (not public API) is the command line. It puts together the commands of the packages below it, and has the
// help, `botnode setup`, and the tests that run whole commands.
//
// The commands are in start, deploy, inspect, cluster, backup and config. They stand on three packages: terminal for
// the output, input for flags and the configuration file, and remote for reaching a node.
//
// The command line decides nothing about clusters and holds no handlers: a program's handlers come in through Options.
// It never takes a Discord token as a flag's value, and prints none.
package cli
