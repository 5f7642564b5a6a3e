package otlp

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	protocolGRPC = "grpc"
	protocolHTTP = "http/protobuf"
)

// protocolFor returns the protocol for a signal (TRACES or METRICS), or "" if
// it is not exported. The exporters read all other variables themselves.
func protocolFor(signal string, getenv func(string) string) (string, error) {
	lookup := func(suffix string) (name, value string) {
		name = "OTEL_EXPORTER_OTLP_" + signal + "_" + suffix
		if getenv(name) == "" {
			name = "OTEL_EXPORTER_OTLP_" + suffix
		}
		return name, strings.TrimSpace(getenv(name))
	}
	endpointName, endpoint := lookup("ENDPOINT")
	exporterName := "OTEL_" + signal + "_EXPORTER"
	exporters := strings.ToLower(strings.ReplaceAll(getenv(exporterName), " ", ""))
	switch {
	case strings.EqualFold(getenv("OTEL_SDK_DISABLED"), "true"), exporters == "none", exporters == "" && endpoint == "":
		return "", nil
	case exporters != "" && !slices.Contains(strings.Split(exporters, ","), "otlp"):
		return "", errcode.Errorf("%s=%s is not supported", exporterName, exporters).WithFix("use otlp or none")
	}
	// The exporters would fall back to localhost. The value may hold a password.
	if u, err := url.Parse(endpoint); endpoint != "" && (err != nil || u.Host == "" && u.Path == "") {
		return "", errcode.Errorf("%s is not a URL", endpointName).WithFix("write it as http://HOST:PORT or https://HOST:PORT")
	}
	protocolName, protocol := lookup("PROTOCOL")
	protocol = cmp.Or(strings.ToLower(protocol), protocolHTTP)
	if protocol != protocolGRPC && protocol != protocolHTTP {
		return "", errcode.Errorf("%s=%s is not supported", protocolName, protocol).WithFixf("use %s or %s", protocolHTTP, protocolGRPC)
	}
	return protocol, nil
}
