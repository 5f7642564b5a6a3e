package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

type object = map[string]any

// progressID names the one document that is no order. It lacks has_order, so the alias hides it.
const progressID = "binlogmq:progress"

// progress is saved after the documents that it covers. It is deleted with its index.
type progress struct {
	TopicID string  `json:"topic_id"`
	Offsets []int64 `json:"offsets"` // the next one of each partition; 0 means its start
	Loaded  bool    `json:"loaded"`  // the first load is complete, and the index has had the alias
}

// writer returns the alias through which the program writes. A write to the name
// of a deleted index would create it again, without its mappings and its documents.
func writer() string { return *index + "-writer" }

// openIndex creates the index if it is missing, and returns its progress.
func openIndex(ctx context.Context) (progress, error) {
	var saved struct {
		Source progress `json:"_source"`
	}
	err := call(ctx, "HEAD", writer(), nil)
	if errors.Is(err, errNotFound) {
		return progress{}, createIndex(ctx)
	}
	if err != nil {
		return progress{}, err
	}
	err = call(ctx, "GET", writer()+"/_doc/"+progressID, &saved)
	if errors.Is(err, errNotFound) {
		return progress{}, nil
	}
	return saved.Source, err
}

func createIndex(ctx context.Context) error {
	text, err := os.ReadFile(*definition)
	if err != nil {
		return err
	}
	var body struct {
		Settings object `json:"settings,omitempty"`
		Mappings object `json:"mappings,omitempty"`
		Aliases  object `json:"aliases"`
	}
	if err := json.Unmarshal(text, &body); err != nil {
		return fmt.Errorf("%s: %w", *definition, err)
	}
	body.Aliases = object{writer(): object{}}
	return call(ctx, "PUT", *index, nil, body)
}

func saveProgress(ctx context.Context, p progress) error {
	return call(ctx, "PUT", writer()+"/_doc/"+progressID+"?require_alias=true", nil, p)
}

// moveAlias makes searches use this index instead of any other, in one step.
func moveAlias(ctx context.Context) error {
	if err := call(ctx, "POST", writer()+"/_refresh", nil); err != nil {
		return err
	}
	var holders object
	err := call(ctx, "GET", "_alias/"+*alias, &holders)
	if err != nil && !errors.Is(err, errNotFound) {
		return err
	}
	var actions []object
	for name := range holders {
		actions = append(actions, object{"remove": object{"index": name, "alias": *alias}})
	}
	onlyOrders := object{"term": object{"has_order": true}}
	actions = append(actions, object{"add": object{"index": *index, "alias": *alias, "filter": onlyOrders}})
	return call(ctx, "POST", "_aliases", nil, object{"actions": actions})
}

// restoreAlias gives the alias to a loaded index if no other has it, as after the wrong index was deleted.
func restoreAlias(ctx context.Context) error {
	err := call(ctx, "HEAD", "_alias/"+*alias, nil)
	if errors.Is(err, errNotFound) {
		return moveAlias(ctx)
	}
	return err
}

// readDocuments returns the stored documents that changes concern. Unlike a search, it sees every finished write.
func readDocuments(ctx context.Context, changes []change) (map[string]*document, error) {
	var ids []string
	seen := map[string]bool{}
	for _, c := range changes {
		if !seen[c.order] {
			seen[c.order] = true
			ids = append(ids, c.order)
		}
	}
	var answer struct {
		Docs []struct {
			ID     string    `json:"_id"`
			Source *document `json:"_source"`
			Error  json.RawMessage
		}
	}
	// A replica may not yet have the last write of a killed run.
	if err := call(ctx, "POST", writer()+"/_mget?preference=_primary", &answer, object{"ids": ids}); err != nil {
		return nil, err
	}
	stored := map[string]*document{}
	for _, d := range answer.Docs {
		if d.Error != nil {
			return nil, fmt.Errorf("cannot read order %s: %s", d.ID, d.Error)
		}
		stored[d.ID] = d.Source // nil for a new order
	}
	return stored, nil
}

// maxBulkBytes is half of the smallest request limit of hosted OpenSearch.
const maxBulkBytes = 5 << 20

// writeDocuments stores documents, and deletes the empty ones. A crash between two of its
// requests is harmless, because each document has its own version, and the offsets are saved afterwards.
func writeDocuments(ctx context.Context, documents map[string]*document) error {
	var bulk []byte
	for id, d := range documents {
		target := object{"_id": id, "version": d.version, "version_type": "external"}
		lines := []any{object{"index": target}, d}
		if d.isEmpty() {
			lines = []any{object{"delete": target}}
		}
		action, err := encodeLines(lines)
		if err != nil {
			return err
		}
		if len(bulk) > 0 && len(bulk)+len(action) > maxBulkBytes {
			if err := writeBulk(ctx, bulk); err != nil {
				return err
			}
			bulk = nil
		}
		bulk = append(bulk, action...)
	}
	return writeBulk(ctx, bulk)
}

func writeBulk(ctx context.Context, bulk []byte) error {
	var answer struct {
		Items []map[string]struct {
			ID     string `json:"_id"`
			Status int
			Error  json.RawMessage
		}
	}
	if err := send(ctx, "POST", writer()+"/_bulk?require_alias=true", &answer, bulk); err != nil {
		return err
	}
	for _, item := range answer.Items {
		for _, result := range item {
			// A conflict means that the index has this version or a later one.
			if result.Error != nil && result.Status != http.StatusConflict {
				return fmt.Errorf("cannot write order %s: %s", result.ID, result.Error)
			}
		}
	}
	return nil
}

var errNotFound = errors.New("not found")

// call sends each of lines as a line of JSON, and decodes the response into answer, unless that is nil.
func call(ctx context.Context, method, path string, answer any, lines ...any) error {
	body, err := encodeLines(lines)
	if err != nil {
		return err
	}
	return send(ctx, method, path, answer, body)
}

func encodeLines(lines []any) ([]byte, error) {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false) // a stored item's ID must keep the bytes of its key
	for _, line := range lines {
		if err := encoder.Encode(line); err != nil {
			return nil, err
		}
	}
	return body.Bytes(), nil
}

// send is call for a body that is already encoded.
func send(ctx context.Context, method, path string, answer any, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(*searchURL, "/")+"/"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s %s: %w: %s", method, path, errNotFound, text)
	case response.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(text, answer)
}
