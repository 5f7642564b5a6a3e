package admin

import (
	"embed"
	"net/http"
)

//go:embed dashboard openapi.yaml
var files embed.FS

// fileHandlers serves the dashboard and the API description. They hold no data,
// so they need no token.
func fileHandlers(r *router) {
	for _, f := range []struct{ path, name, contentType string }{
		{"/{$}", "dashboard/index.html", "text/html"},
		{"/assets/api.js", "dashboard/api.js", "text/javascript"},
		{"/assets/app.js", "dashboard/app.js", "text/javascript"},
		{"/assets/chart.js", "dashboard/chart.js", "text/javascript"},
		{"/assets/dom.js", "dashboard/dom.js", "text/javascript"},
		{"/assets/events.js", "dashboard/events.js", "text/javascript"},
		{"/assets/format.js", "dashboard/format.js", "text/javascript"},
		{"/assets/incidents.js", "dashboard/incidents.js", "text/javascript"},
		{"/assets/mirrors.js", "dashboard/mirrors.js", "text/javascript"},
		{"/assets/notes.js", "dashboard/notes.js", "text/javascript"},
		{"/assets/problems.js", "dashboard/problems.js", "text/javascript"},
		{"/assets/report.js", "dashboard/report.js", "text/javascript"},
		{"/assets/stops.js", "dashboard/stops.js", "text/javascript"},
		{"/assets/tables.js", "dashboard/tables.js", "text/javascript"},
		{"/assets/views.js", "dashboard/views.js", "text/javascript"},
		{"/assets/widgets.js", "dashboard/widgets.js", "text/javascript"},
		{"/assets/style.css", "dashboard/style.css", "text/css"},
		{"/assets/logo.svg", "dashboard/logo.svg", "image/svg+xml"},
		{"/api/openapi.yaml", "openapi.yaml", "application/yaml"},
	} {
		r.handleOpen("GET "+f.path, func(w http.ResponseWriter, q *http.Request) {
			w.Header().Set("Content-Type", f.contentType+"; charset=utf-8")
			http.ServeFileFS(w, q, files, f.name)
		})
	}
}
