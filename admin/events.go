package admin

import (
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	keptEvents = 200
	// keptPerTopic events of one kind and subject are safe from early eviction.
	keptPerTopic = 10
	// repeatWindow is the longest gap at which a recurring event is counted rather
	// than listed again.
	repeatWindow = 30 * time.Minute
	maxEventText = 2000 // bytes
)

// Levels of events.
const (
	levelInfo    = "info"
	levelWarning = "warning"
	levelError   = "error"
)

// event is something that happened to the process, a destination or a sink.
type event struct {
	Time        time.Time `json:"time"` // of the last occurrence
	Kind        string    `json:"kind"`
	Level       string    `json:"level"`
	Node        string    `json:"node,omitempty"` // in the list of a cluster
	Destination string    `json:"destination,omitempty"`
	Sink        string    `json:"sink,omitempty"`
	Repairs     string    `json:"repairs,omitempty"` // the table, if the event is about a repair's snapshot
	Message     string    `json:"message"`
	Code        string    `json:"code,omitempty"`
	Error       string    `json:"error,omitempty"`
	Count       int       `json:"count"` // occurrences since First
	First       time.Time `json:"first"`

	requested bool // by an operator; never counted as a repeat
}

// eventTopic groups the events of one kind and subject.
type eventTopic struct{ kind, destination, sink string }

func (e *event) topic() eventTopic { return eventTopic{e.Kind, e.Destination, e.Sink} }

// concerns reports whether e is about the subject of other, or about all of its
// destination or process.
func (e *event) concerns(other *event) bool {
	return e.Destination == "" || e.Destination == other.Destination && (e.Sink == "" || e.Sink == other.Sink)
}

// eventLog is a bounded list of events. It is safe for concurrent use.
type eventLog struct {
	mu     sync.Mutex
	events []event // oldest first
}

func (l *eventLog) add(e event) {
	e.Code, e.Count, e.First = errorCode(e.Error), 1, e.Time
	e.Message, e.Error = truncate(e.Message), truncate(e.Error)
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := l.repeated(&e); i >= 0 {
		e.Count, e.First = l.events[i].Count+1, l.events[i].First
		l.events = slices.Delete(l.events, i, i+1)
	}
	// A request is recorded when it ends, but belongs before its effects.
	at := len(l.events)
	for at > 0 && l.events[at-1].Time.After(e.Time) {
		at--
	}
	if l.events = slices.Insert(l.events, at, e); len(l.events) > keptEvents {
		i := l.leastUseful()
		l.events = slices.Delete(l.events, i, i+1)
	}
}

// repeated returns the index of the event that e repeats, or -1. It does not look
// past a request, so the list shows what happened before and after it.
func (l *eventLog) repeated(e *event) int {
	for i, old := range slices.Backward(l.events) {
		switch {
		case e.requested, e.Time.Sub(old.Time) > repeatWindow, old.requested && old.concerns(e):
			return -1
		case old.topic() == e.topic() && old.Message == e.Message && old.Code == e.Code:
			return i
		}
	}
	return -1
}

// leastUseful returns the index of the event to evict: the oldest repair, because a mirror makes
// many. Otherwise it is the oldest one of the largest topic, so that one noisy subject displaces
// only its own events.
func (l *eventLog) leastUseful() int {
	if i := slices.IndexFunc(l.events, func(e event) bool { return e.Repairs != "" }); i >= 0 {
		return i
	}
	counts := map[eventTopic]int{}
	for i := range l.events {
		counts[l.events[i].topic()]++
	}
	index, most := 0, keptPerTopic
	for i := range l.events {
		if n := counts[l.events[i].topic()]; n > most {
			index, most = i, n
		}
	}
	return index
}

// list returns the events, newest first.
func (l *eventLog) list() []event {
	l.mu.Lock()
	defer l.mu.Unlock()
	events := append([]event{}, l.events...)
	slices.Reverse(events)
	return events
}

// errorCode returns the code of an error text that starts with "[CODE] ".
func errorCode(text string) string {
	rest, tagged := strings.CutPrefix(text, "[")
	code, _, closed := strings.Cut(rest, "] ")
	if !tagged || !closed || strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") != "" {
		return ""
	}
	return code
}

func truncate(text string) string {
	if len(text) <= maxEventText {
		return text
	}
	return strings.ToValidUTF8(text[:maxEventText], "") + "…"
}
