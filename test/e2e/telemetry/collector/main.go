// Command collector runs the OpenTelemetry Collector's OTLP receiver and prints
// each request as a line of OTLP JSON. It is a separate module to keep the
// Collector out of binlogmq's dependencies.
//
//	collector GRPC_ADDRESS HTTP_ADDRESS
//
// It prints {} when it is ready, and exits when standard input closes.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"go.opentelemetry.io/collector/client"
	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: collector GRPC_ADDRESS HTTP_ADDRESS")
	}
	if err := run(context.Background(), os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, grpcAddress, httpAddress string) error {
	factory := otlpreceiver.NewFactory()
	config := factory.CreateDefaultConfig()
	configErr := confmap.NewFromStringMap(map[string]any{"protocols": map[string]any{
		"grpc": map[string]any{"endpoint": grpcAddress, "include_metadata": true},
		"http": map[string]any{"endpoint": httpAddress, "include_metadata": true},
	}}).Unmarshal(config)
	traces, tracesErr := consumer.NewTraces(printer(new(ptrace.JSONMarshaler).MarshalTraces))
	metrics, metricsErr := consumer.NewMetrics(printer(new(pmetric.JSONMarshaler).MarshalMetrics))
	if err := errors.Join(configErr, tracesErr, metricsErr); err != nil {
		return err
	}
	settings := receiver.Settings{ID: component.NewID(factory.Type()), TelemetrySettings: componenttest.NewNopTelemetrySettings()}
	// Both calls return the same receiver.
	_, tracesErr = factory.CreateTraces(ctx, settings, config, traces)
	server, metricsErr := factory.CreateMetrics(ctx, settings, config, metrics)
	if err := errors.Join(tracesErr, metricsErr); err != nil {
		return err
	}
	if err := server.Start(ctx, componenttest.NewNopHost()); err != nil {
		return err
	}
	fmt.Println("{}")
	_, err := io.Copy(io.Discard, os.Stdin)
	return errors.Join(err, server.Shutdown(ctx))
}

// printer requires an api-key header, as hosted backends do.
func printer[T any](marshal func(T) ([]byte, error)) func(context.Context, T) error {
	return func(ctx context.Context, data T) error {
		if len(client.FromContext(ctx).Metadata.Get("api-key")) == 0 {
			return errors.New("missing api-key header")
		}
		line, err := marshal(data)
		if err == nil {
			_, err = os.Stdout.Write(append(line, '\n'))
		}
		return err
	}
}
