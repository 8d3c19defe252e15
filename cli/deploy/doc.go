// Package deploy (not public API) has the commands that change what a bot runs: deploy and rollback, its variables and
// files, exec, and a worker's stop and restart.
package deploy
