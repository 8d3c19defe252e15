package sim

import (
	"net/url"
	"strings"
)

func (r *route) String() string { return r.method + " /" + strings.Join(r.path, "/") }

// Routes lists the routes of the REST API, such as "GET /users/{user}".
func (s *Server) Routes() (all []string) {
	for _, list := range s.rest.routes {
		for _, r := range list {
			all = append(all, r.String())
		}
	}
	return all
}

// RouteOf returns the route that serves a request, as Routes lists it. path is below /api/v10, and may have a query.
func (s *Server) RouteOf(method, path string) string {
	path, _, _ = strings.Cut(path, "?")
	r, _ := s.rest.find(method, segments(&url.URL{Path: "/api/v10" + path}))
	return r.String()
}
