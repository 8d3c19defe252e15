// Package api is the client of a node's HTTP API, with the types and errors that it shares with the server in package
// admin. docs/http-api.md describes the routes.
//
// It imports neither the replicated state nor any other module, so a tool that only calls a cluster stays small.
package api
