package sink

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestSlabKeepsMessages(t *testing.T) {
	long := bytes.Repeat([]byte("x"), 20_000)
	msgs := []Message{
		{Topic: "a", Partition: -1},
		{Topic: "a", Key: []byte{}, Value: []byte{}, Sequence: 7, SubIndex: 2, Time: 9, More: true, UTF8: true},
		{Topic: "b", Key: long[:63], Value: long, Schema: &Schema{Key: KeySchema{Type: StringSchema}}, JSON: true, Snapshot: true},
		{Topic: "b", Key: long[:64], Headers: []Header{{"", []byte{}}, {strings.Repeat("n", 64), long}}},
		{Topic: "a", Key: long, Headers: []Header{{"null", nil}, {"empty", []byte{}}}, NullHeaders: true},
	}
	s := NewSlab(msgs...)
	var payload int64
	for i := range msgs {
		m, want := s.At(i), &msgs[i]
		if got := m.Decode(new(Message)); !reflect.DeepEqual(got, want) {
			t.Errorf("message %d is %.200v", i, got)
		}
		if m.Size() != want.Size() || m.Framed() != want.Framed() || m.HasKey() != (want.Key != nil) {
			t.Errorf("message %d: size %d, framed %d, has a key: %t", i, m.Size(), m.Framed(), m.HasKey())
		}
		payload += int64(want.Size())
	}
	if s.Payload() != payload {
		t.Errorf("payload %d, want %d", s.Payload(), payload)
	}

	s.Truncate(2)
	s.Append(&msgs[4])
	if got := s.At(2).Decode(new(Message)); !reflect.DeepEqual(got, &msgs[4]) || s.Payload() != int64(msgs[4].Size()) {
		t.Errorf("after Truncate: %.200v, payload %d", got, s.Payload())
	}
}

func TestNumberHeaders(t *testing.T) {
	for _, n := range []int64{0, 9, 10, -1, math.MaxInt64, math.MinInt64} {
		var s Slab
		s.Add("t", nil, nil)
		s.AddNumber("seq", n)
		want := &Message{Topic: "t", Headers: []Header{{"seq", strconv.AppendInt(nil, n, 10)}}}
		if got := s.At(0).Decode(new(Message)); !reflect.DeepEqual(got, want) || s.At(0).Size() != want.Size() {
			t.Errorf("%d: %v", n, got)
		}
	}
}

func TestCompletionReportsRuns(t *testing.T) {
	failure := errors.New("failed")
	var runs [][]int64
	slab := func(first int64) *Slab {
		s := NewSlab(Message{Sequence: first}, Message{Sequence: first + 1}, Message{Sequence: first + 2})
		s.OnDone = func(run Run, err error) {
			var sequences []int64
			for m := range run.All() {
				sequences = append(sequences, m.Info().Sequence)
			}
			if runs = append(runs, sequences); err != failure {
				t.Errorf("error %v", err)
			}
		}
		return s
	}
	var twice []int64
	before := OnSecondCompletion
	defer func() { OnSecondCompletion = before }()
	OnSecondCompletion = func(m *Message) { twice = append(twice, m.Sequence) }

	a, b := slab(10), slab(20)
	done := Completion{Err: failure}
	for _, m := range []Ref{a.At(2), a.At(0), a.At(0), b.At(1), a.At(1), b.At(1)} {
		done.Add(m)
	}
	done.Flush()
	done.Flush()
	if want := [][]int64{{12, 10}, {21}, {11}}; !reflect.DeepEqual(runs, want) || !slices.Equal(twice, []int64{10, 21}) {
		t.Errorf("runs %v, completed twice %v", runs, twice)
	}
}
