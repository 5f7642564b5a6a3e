package repair

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

func TestOnlyProvenDeletesPassDownAsDeletes(t *testing.T) {
	const unaffected = fates
	cascade := &foreignkey.Key{Columns: []string{"parent"}, OnDelete: foreignkey.Cascade, OnUpdate: foreignkey.Cascade}
	setNull := &foreignkey.Key{Columns: []string{"parent"}, OnDelete: foreignkey.SetNull}
	toID := &foreignkey.Key{ParentColumns: []string{"id"}, OnDelete: foreignkey.Cascade, OnUpdate: foreignkey.Cascade}
	toParent := &foreignkey.Key{ParentColumns: []string{"parent"}, OnUpdate: foreignkey.Cascade}
	for name, c := range map[string]struct {
		fate       fate
		key, below *foreignkey.Key
		gone       bool
		want       fate
	}{
		"deleted":                     {deleted, cascade, toID, true, deleted},
		"inserted again":              {deleted, cascade, toID, false, suspect},
		"below a suspect":             {suspect, cascade, toID, true, suspect},
		"gone for another reason":     {deleted, setNull, toID, true, suspect},
		"other column set to NULL":    {deleted, setNull, toID, false, unaffected},
		"referenced column nulled":    {deleted, setNull, toParent, false, left},
		"other column updated":        {left, cascade, toID, false, unaffected},
		"referenced column updated":   {left, cascade, toParent, true, left},
		"no action on delete applies": {deleted, cascade, toParent, true, unaffected},
	} {
		got, affected := c.fate.passDown(c.key, c.below, c.gone)
		if !affected {
			got = unaffected
		}
		if got != c.want {
			t.Errorf("%s: fate %d, want %d", name, got, c.want)
		}
	}
}

func TestWorklistEndsCyclesAndIsBounded(t *testing.T) {
	l, key := worklist{byKey: map[*foreignkey.Key]*keyWork{}}, new(foreignkey.Key)
	add := func() {
		for _, f := range []fate{suspect, deleted} {
			if err := l.add(key, nil, f, foreignkey.NewTuple([]string{"1"})); err != nil {
				t.Fatal(err)
			}
		}
	}
	add()
	first := l.next()
	add()
	if first.done(); first.fate != deleted || l.next() != nil {
		t.Errorf("got %+v, then %+v", first, l.next())
	}
	if err := l.add(key, nil, deleted, foreignkey.Tuple(strings.Repeat("x", maxWorklistBytes))); !needsScan(err) {
		t.Errorf("got %v", err)
	}
}
