// Package telemetry tests the binary's traces and metrics against the
// OpenTelemetry Collector's receiver, and the alert rules and the Grafana
// dashboard with promtool.
package telemetry
