// Package layout holds no code. Its tests enforce the rules for the repository's shape, above all which package may
// import which.
package layout
