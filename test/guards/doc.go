// Package guards shows that the code behind the promises of docs/guarantees.md is tested. A guard is a piece of code on
// which a promise rests. For each guard there is a test that fails once the guard is taken out of the real code.
//
// The package's tests are a table of guards. An entry names a piece of source, the text that replaces it when the guard
// is gone, and the test that must notice. The source in the tree isn't touched. The tests are built once from copies of
// the files that have a switch for each guard, and the go command reads these copies by its option -overlay.
//
// The guards of ownership are tested by the histories of test/model. All other guards have tests of their own: disks,
// sockets, certificates, limits, the clients' proxy. The table proves nothing about a guard that it doesn't list, and
// it doesn't notice a guard that is present but stands in the wrong place.
package guards
