// Package inspect (not public API) has the commands that show what a cluster does and holds: status, doctor, logs,
// errors, why and the console, and those for the store, events, timers and dead letters.
package inspect
