package layered

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/manifest"
)

var (
	id        = meta.Identity{Destination: "shop", Client: "sink-" + strings.Repeat("x", 95)}
	errBroken = errors.New("connection lost")
)

// disk is Records in memory, with hooks.
type disk struct {
	meta.Memory
	written int
	onWrite func(apply func() error) error
	onRead  func() // before a document is read
	maxPart int
}

func (d *disk) write(size int, apply func() error) error {
	if d.written += size; d.onWrite != nil {
		return d.onWrite(apply)
	}
	return apply()
}

func (d *disk) Save(ctx context.Context, id meta.Identity, r *meta.Record) error {
	data, err := meta.EncodeRecord(id, r)
	if err == nil {
		_, r, err = meta.DecodeRecord(data)
	}
	if err != nil {
		return err
	}
	return d.write(len(data), func() error { return d.Memory.Save(ctx, id, r) })
}

func (d *disk) Delete(ctx context.Context, id meta.Identity) error {
	return d.write(0, func() error { return d.Memory.Delete(ctx, id) })
}

func (d *disk) SaveDocument(ctx context.Context, destination, name string, data []byte) error {
	return d.write(len(data), func() error { return d.Memory.SaveDocument(ctx, destination, name, data) })
}

func (d *disk) SaveBinaryDocument(ctx context.Context, destination, name string, data []byte) error {
	if d.maxPart > 0 && len(data) > d.maxPart {
		return meta.ErrTooLarge
	}
	text, _ := json.Marshal(data)
	return d.SaveDocument(ctx, destination, name, text)
}

func (d *disk) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	if d.onRead != nil {
		d.onRead()
	}
	return d.Memory.LoadDocument(ctx, destination, name)
}

func (d *disk) open(threshold int) *Store {
	return &Store{Open: func() Records { return d }, Threshold: threshold}
}

// parts returns the parts of the cursor that exist, and those that it names.
func (d *disk) parts() (stored, named []string) {
	ctx := context.Background()
	for level := baseLevel; level > headLevel; level-- {
		for _, name := range (key{id.Destination, id.Client, true}).partNames(level) {
			if _, err := d.Memory.LoadDocument(ctx, id.Destination, name); err == nil {
				stored = append(stored, name)
			}
		}
	}
	if r, err := d.Load(ctx, id); err == nil {
		m, _ := manifest.Parse(r.Cursor.State)
		for _, p := range m.Parts {
			named = append(named, p.Name)
		}
	}
	return stored, named
}

func noise(random *rand.Rand, size int) (text []byte) {
	for len(text) < size {
		text = fmt.Appendf(text, "%x", random.Uint64())
	}
	return text[:size]
}

func edited(random *rand.Rand, value []byte, removed, added int) []byte {
	at := random.IntN(len(value) + 1)
	return slices.Concat(value[:at], noise(random, added), value[min(at+removed, len(value)):])
}

func save(t testing.TB, s *Store, state []byte) {
	t.Helper()
	if err := s.Save(t.Context(), id, &meta.Record{Cursor: event.Cursor{State: state}}); err != nil {
		t.Fatal(err)
	}
}

func requireState(t *testing.T, s *Store, want []byte) {
	t.Helper()
	if r, err := s.Load(t.Context(), id); err != nil || !bytes.Equal(r.Cursor.State, want) {
		t.Fatalf("the saved state differs: %v", err)
	}
}

// After every write, the store is as a crash would leave it. It must then hold the last
// confirmed save or a later attempt, with its own ordinal (I2, I7).
func TestFailuresAtEveryWrite(t *testing.T) {
	ctx, random, d := t.Context(), rand.New(rand.NewPCG(1, 1)), &disk{}
	allowed := map[int64][]byte{} // by ordinal
	mayBeAbsent, failed, mostParts := true, false, 0
	verify := func() {
		stored, named := d.parts()
		mostParts = max(mostParts, len(named))
		switch r, err := d.open(0).Load(ctx, id); {
		case errors.Is(err, meta.ErrNotFound) && mayBeAbsent:
			if len(stored) > 0 && !failed {
				t.Fatalf("%s outlive their head", stored)
			}
		case err != nil || !bytes.Equal(r.Cursor.State, allowed[r.Cursor.Ordinal]):
			t.Fatalf("the store holds none of the allowed states: %v", err)
		}
	}
	var late func() error // a failed write that takes effect before the next one
	d.onWrite = func(apply func() error) error {
		defer verify()
		if late != nil {
			_, late = late(), nil
			verify()
		}
		switch random.IntN(60) {
		case 0:
			_ = apply()
		case 1:
			late = apply
		case 2:
		default:
			return apply()
		}
		failed = true
		return errBroken
	}
	var lease meta.Lease
	nodes := []*Store{d.open(64), d.open(64)}
	for _, node := range nodes {
		node.Lease = func(string) meta.Lease { return lease }
	}
	var owner *Store
	var value []byte
	for ordinal := range int64(1500) {
		if owner == nil || random.IntN(40) == 0 {
			owner, lease, late = nodes[random.IntN(2)], meta.NewSole(), nil
		}
		switch n := random.IntN(300); {
		case n < 2:
			mayBeAbsent = true
			_ = owner.Delete(ctx, id)
		case n < 4:
			value = noise(random, 20)
		case len(value) < 100:
			value = noise(random, 8000)
		default:
			value = edited(random, value, random.IntN(40), random.IntN(40))
		}
		allowed[ordinal] = value
		failed = failed && mayBeAbsent
		if owner.Save(ctx, id, &meta.Record{Cursor: event.Cursor{Ordinal: ordinal, State: value}}) != nil {
			continue
		}
		allowed, mayBeAbsent = map[int64][]byte{ordinal: value}, false
		verify()
		if stored, named := d.parts(); !failed && !slices.Equal(stored, named) {
			t.Fatalf("the store has %s, but the head names %s", stored, named)
		}
	}
	if mostParts != baseLevel {
		t.Errorf("at most %d levels were used", mostParts)
	}
}

func TestCostDoesNotGrowWithTheValue(t *testing.T) {
	for name, change := range map[string]func(*rand.Rand, []byte) []byte{
		"one counter":     func(r *rand.Rand, v []byte) []byte { copy(v[5000:], noise(r, 3)); return v },
		"scattered edits": func(r *rand.Rand, v []byte) []byte { return edited(r, v, 100, 100) },
		"additions":       func(r *rand.Rand, v []byte) []byte { return edited(r, v, 0, 30) },
	} {
		cost := func(size int) int {
			random, d := rand.New(rand.NewPCG(1, 2)), &disk{}
			value := noise(random, size)
			save(t, d.open(DefaultThreshold), value)
			d.written = 0
			s := d.open(DefaultThreshold) // a restart continues the parts
			for range 500 {
				value = change(random, value)
				save(t, s, value)
			}
			requireState(t, s, value)
			return d.written / 500
		}
		if small, large := cost(50_000), cost(500_000); large > 2*small || large > 5000 {
			t.Errorf("%s: a save takes %d bytes, and %d with ten times the state", name, small, large)
		}
	}
}

func TestReaderIsOvertaken(t *testing.T) {
	for saves := 1; saves <= 2; saves++ { // the part is gone, or its name is in use again
		random, d := rand.New(rand.NewPCG(1, 3)), &disk{}
		s, value := d.open(64), noise(random, 1000)
		save(t, s, value)
		rounds := 5
		d.onRead = func() {
			for i := 0; i < saves && rounds > 0; i++ {
				copy(value, noise(random, len(value)))
				save(t, s, value)
			}
			rounds--
		}
		requireState(t, d.open(64), value)
	}
}

func TestBrokenPartIsCorrupt(t *testing.T) {
	for problem, content := range map[string][]byte{"is missing": nil, "is from another save": []byte(`"AAAA"`)} {
		d, value := &disk{}, noise(rand.New(rand.NewPCG(1, 4)), 1000)
		s := d.open(64)
		save(t, s, value)
		parts, _ := d.parts()
		_ = d.SaveDocument(t.Context(), id.Destination, parts[0], content)
		_, err := s.Load(t.Context(), id)
		if !errors.Is(err, meta.ErrDamaged) || errors.Is(err, meta.ErrNotFound) || !strings.Contains(err.Error(), parts[0]+`" `+problem) {
			t.Errorf("a part that %s: %v", problem, err)
		}
		save(t, s, value)
		requireState(t, s, value)
	}
}

func TestValuesWithoutParts(t *testing.T) {
	d := &disk{maxPart: 100}
	s := d.open(64)
	for _, value := range [][]byte{nil, []byte("small"), manifest.Encode(nil, nil), noise(rand.New(rand.NewPCG(1, 5)), 1000)} {
		for range 2 {
			save(t, s, value)
			requireState(t, s, value)
		}
		if stored, _ := d.parts(); len(stored) > 0 {
			t.Errorf("%.20q has the parts %s", value, stored)
		}
	}
}

func FuzzHead(f *testing.F) {
	d := &disk{}
	save(f, d.open(64), bytes.Repeat([]byte("state"), 100))
	saved, _ := d.Load(f.Context(), id)
	f.Add(saved.Cursor.State)
	f.Add(manifest.Encode([]manifest.Part{{Name: "../other"}}, []byte{9}))
	f.Fuzz(func(t *testing.T, head []byte) {
		_ = d.Memory.Save(t.Context(), id, &meta.Record{Cursor: event.Cursor{State: head}})
		if _, err := d.open(64).Load(t.Context(), id); err != nil && !errors.Is(err, meta.ErrDamaged) {
			t.Error(err)
		}
	})
}
