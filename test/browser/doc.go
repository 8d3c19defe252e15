// Package browser tests the console in a real browser: Chromium, on the pages of nodes that
// run as processes. It also tests the manual's site. It is a module of its own, so that what
// drives the browser stays out of botnode's go.mod. Without a browser its tests are skipped.
package browser
