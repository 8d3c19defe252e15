// Package terminal (not public API) is how the command line speaks to its user: the printer, colours and tables,
// times and sizes as text, and the errors that decide the exit code. It knows nothing of nodes.
package terminal
