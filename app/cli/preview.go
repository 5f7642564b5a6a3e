package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

const maxPreviewRows = 1000

// previewView selects what preview prints.
type previewView struct{ schemas, headers bool }

func (a *app) previewCommand() *cobra.Command {
	var opts operator.PreviewOptions
	var sink, tables string
	var view previewView
	cmd := &cobra.Command{
		Use:        "preview",
		SuggestFor: []string{"dry-run", "sample"},
		Short:      "Show the messages that a few existing rows would produce",
		Long: `Read a few rows of each table and print their topics, keys and values, as a
snapshot would publish them under the sinks' formats and rules. Avro is shown
as JSON. With --headers, the values of seq and snapshot are only examples.

preview publishes and saves nothing, and needs no broker. You can run it while
binlogmq is running.

It looks for a filter's matches among 1,000 rows, and cannot give the partitions
of Avro keys. It applies oversize only if max_message_bytes is set.`,
		Example: `  binlogmq preview --tables shop.users
  binlogmq preview --sink kafka --limit 1 --json | jq .value`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opts.Tables = tablefilter.SplitList(tables)
			if err := tablefilter.Check(opts.Tables); err != nil {
				return errcode.CLIUsage.Errorf("--tables: %w", err)
			}
			if opts.Limit < 1 || opts.Limit > maxPreviewRows {
				return errcode.CLIUsage.Errorf("--limit must be between 1 and %d", maxPreviewRows)
			}
			if opts.Partitions < 0 {
				return errcode.CLIUsage.New("--partitions must be positive")
			}
			if view.schemas && view.headers {
				return errcode.CLIUsage.New("--schemas prints no messages").WithFix("remove it or --headers")
			}
			return a.preview(cmd.Context(), sink, view, opts)
		},
	}
	a.destinationFlag(cmd, "only the pipeline with this `name`")
	flags := cmd.Flags()
	flags.StringVar(&sink, "sink", "", "only the sink with this `name`")
	flags.StringVar(&tables, "tables", "", "only these tables, as comma-separated `patterns`")
	flags.IntVar(&opts.Limit, "limit", 3, "`rows` per table")
	flags.Int32Var(&opts.Partitions, "partitions", 0, "show each message's partition, assuming this `count`")
	flags.BoolVar(&view.schemas, "schemas", false, "print the Avro schemas of key and value instead of rows")
	flags.BoolVar(&view.headers, "headers", false, "also print each message's headers")
	flags.BoolVar(&a.json, "json", false, "print one JSON object per message")
	a.completeSinks(cmd)
	return cmd
}

func (a *app) preview(ctx context.Context, sink string, view previewView, opts operator.PreviewOptions) error {
	cfg, err := config.LoadWithoutSecrets(a.configPath)
	if err != nil {
		return configError{err}
	}
	targets, err := a.selectSinks(cfg, sink)
	if err != nil {
		return err
	}
	o := a.newOperator(ctx, cfg)
	var results []error
	shown := false
	for _, s := range targets {
		if err := s.requireSecrets(cfg, ".columns"); err != nil {
			return err
		}
		results = append(results, o.Preview(ctx, s.destination, s.sink, opts, func(t operator.TablePreview) error {
			shown = true
			if view.schemas {
				t.Messages = []operator.PreviewMessage{{Topic: t.Topic, Partition: -1, Key: []byte(cmp.Or(t.KeySchema, "null")), Value: []byte(cmp.Or(t.ValueSchema, "null"))}}
			}
			return a.printPreview(s.destination.Name, s.sink.Name, t, view.headers)
		}))
	}
	if err = errors.Join(results...); err == nil && !shown {
		err = errcode.New("no published table matches").WithFix("correct --tables, or list the tables with: binlogmq check --verbose")
	}
	return err
}

// previewLine is the JSON output for one message.
type previewLine struct {
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	Table       string `json:"table"`
	Topic       string `json:"topic"`
	Partition   *int32 `json:"partition,omitempty"`
	Key         any    `json:"key"`
	Value       any    `json:"value"`

	Headers map[string]any `json:"headers,omitzero"` // strings, or nil for a null header
}

func (a *app) printPreview(destination, sink string, t operator.TablePreview, withHeaders bool) (err error) {
	encoder := json.NewEncoder(a.out)
	encoder.SetEscapeHTML(false)
	if !a.json {
		a.printf("pipeline %s, sink %s, table %s", destination, sink, t.Table)
		if len(t.Messages) == 0 {
			a.printf("  topic: %s\n  no messages from %d rows\n", t.Topic, t.RowsRead)
		}
	}
	for _, m := range t.Messages {
		line := previewLine{destination, sink, t.Table, m.Topic, nil, printable(m.Key), printable(m.Value), nil}
		headerLines := ""
		if withHeaders {
			line.Headers, headerLines = formatHeaders(m)
		}
		if m.Partition >= 0 {
			line.Partition, m.Topic = &m.Partition, fmt.Sprintf("%s, partition %d", m.Topic, m.Partition)
		}
		if a.json {
			err = encoder.Encode(line)
		} else {
			_, err = fmt.Fprintf(a.out, "  topic: %s\n  key:   %s\n  value: %s\n%s\n", m.Topic, line.Key, line.Value, headerLines)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// formatHeaders returns the headers of m for JSON, and as lines of text.
func formatHeaders(m operator.PreviewMessage) (object map[string]any, lines string) {
	object = map[string]any{}
	if len(m.Headers) == 0 {
		return object, "  headers: none\n"
	}
	lines = "  headers:\n"
	for _, h := range m.Headers {
		object[h.Name] = nil
		if h.Value != nil {
			object[h.Name] = string(h.Value)
		}
		lines += fmt.Sprintf("    %s: %s\n", h.Name, printable(h.Value))
	}
	return object, lines
}

// binaryData is a key or value that is not text.
type binaryData struct {
	Bytes []byte `json:"base64"`
}

// String escapes the bytes, which leaves embedded text readable.
func (b binaryData) String() string { return fmt.Sprintf("%q", b.Bytes) }

// printable returns a form of data that suits both %s and JSON encoding.
func printable(data []byte) any {
	switch {
	case data == nil:
		return json.RawMessage("null")
	case !utf8.Valid(data):
	case json.Valid(data):
		return json.RawMessage(data)
	case !bytes.ContainsFunc(data, unicode.IsControl):
		return string(data)
	}
	return binaryData{data}
}
