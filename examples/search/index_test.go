package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// Some hosted clusters refuse a request of over 10 MiB, and their users cannot raise that limit.
func TestWritesFitTheRequestLimit(t *testing.T) {
	var requests, written atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || len(body) == 0 || len(body) > 10<<20 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		requests.Add(1)
		written.Add(int64(bytes.Count(body, []byte(`"has_order":true`))))
		io.WriteString(w, `{"items": []}`)
	}))
	defer server.Close()
	defer func(url string) { *searchURL = url }(*searchURL)
	*searchURL = server.URL

	for _, c := range []struct{ orders, noteBytes, requests int }{{10, 100, 1}, {5000, 2600, 3}, {2, 6 << 20, 2}} {
		note := json.RawMessage(strconv.Quote(strings.Repeat("x", c.noteBytes)))
		documents := map[string]*document{}
		for id := range c.orders {
			documents[strconv.Itoa(id)] = &document{HasOrder: true, Order: row{"note": note}, version: 1}
		}
		if err := writeDocuments(t.Context(), documents); err != nil {
			t.Fatal(err)
		}
		if n, sent := written.Swap(0), requests.Swap(0); int(n) != c.orders || int(sent) != c.requests {
			t.Errorf("%+v: wrote %d documents in %d requests", c, n, sent)
		}
	}
}
