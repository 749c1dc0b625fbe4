// Package api is a manager's HTTP server: cluster status, requests that change it, health checks and metrics. Its
// routes are a contract, described in openapi.yaml. The JSON types are in api/wire, status and alerts are computed by
// api/status, and api/client is the Go client.
//
// The server owns authentication and roles (identity.go), rate limits (limit.go) and the mapping from errors to
// responses (errors.go). It makes no decisions: changes go to cluster and control. Reads use only state that is already
// published, so they never block on running work or a lost leader; the few that query another member have a deadline.
//
// Read routes.go first, then request.go, which all handlers share. A feature adds routes, alerts and metrics through an
// Extension (extension.go); backups.go is an example. Tags like [L14] refer to the rules in docs/design/lease.md.
package api
