package event

import "slices"

// withoutHidden returns the table as all but the binlog see it; nil if no column is Hidden.
func (t *Table) withoutHidden() *Table {
	if !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Hidden }) {
		return nil
	}
	shown := &Table{Schema: t.Schema, Name: t.Name, Caseless: t.Caseless, ServerVersion: t.ServerVersion, Lineage: t.Lineage}
	at := make([]int, len(t.Columns)) // new column indexes
	for i := range t.Columns {
		at[i] = -1
		if c := t.Columns[i]; !c.Hidden {
			at[i] = len(shown.Columns)
			shown.Columns = append(shown.Columns, c)
		}
	}
	for _, k := range t.Key {
		if at[k] >= 0 {
			shown.Key = append(shown.Key, at[k])
		}
	}
	for _, k := range t.UniqueKey {
		if at[k] >= 0 {
			shown.UniqueKey = append(shown.UniqueKey, at[k])
		}
	}
	if t.RowEnd > 0 {
		shown.RowEnd = at[t.RowEnd-1] + 1
	}
	return shown
}

// Shown returns the table without its Hidden columns, or t if it has none.
// Events refer to this table.
func (t *Table) Shown() *Table {
	if t.shown != nil {
		return t.shown
	}
	return t
}

// Strip returns a copy of the row images without the Hidden columns, to match
// t.Shown. It does not support partial JSON updates.
func (t *Table) Strip(op Op, im Images, raw []byte) (Images, []byte, error) {
	e := Event{Op: op, Images: im, Raw: raw}
	if _, err := t.StripEvent(make([]byte, 0, len(raw)+len(im.Before)+len(im.After)), &e); err != nil {
		return Images{}, nil, err
	}
	return e.Images, e.Raw, nil
}

// StripEvent turns a rows event with the columns of t into one of t.Shown. It
// appends the new bitmaps and images, which are no longer than the old ones, to
// dst and returns it. t must have a Hidden column.
func (t *Table) StripEvent(dst []byte, e *Event) (_ []byte, err error) {
	var before, after imageScan
	if err := planImages(t, e.Op, e.Images, &before, &after); err != nil {
		return nil, err
	}
	var images Images
	dst, images.Before = t.stripBitmap(dst, &before)
	dst, images.After = t.stripBitmap(dst, &after)
	keptBefore, keptAfter, start := t.shown.Present(images.Before), t.shown.Present(images.After), len(dst)
	for raw := e.Raw; len(raw) > 0; {
		left := len(raw)
		if before.bitmap != nil {
			dst, raw, err = t.strip(dst, &before, keptBefore, raw)
		}
		if e.Partial && err == nil {
			dst, raw, err = t.stripPartialHeader(dst, raw)
		}
		if after.bitmap != nil && err == nil {
			dst, raw, err = t.strip(dst, &after, keptAfter, raw)
		}
		if err != nil {
			return nil, err
		}
		if len(raw) == left {
			return nil, errShort // empty images would never end
		}
	}
	e.Table, e.Images, e.Raw = t.shown, images, slices.Clip(dst[start:])
	return dst, nil
}

// stripPartialHeader moves the partial JSON header at the front of b to dst,
// without the bits of Hidden columns.
func (t *Table) stripPartialHeader(dst, b []byte) (_, rest []byte, err error) {
	bitmap, n, err := partialHeader(t, b)
	if err != nil {
		return nil, nil, err
	}
	if dst = append(dst, b[0]); bitmap == nil {
		return dst, b[n:], nil
	}
	start, from, to := len(dst), 0, 0
	dst = append(dst, make([]byte, (t.shown.image.jsons+7)/8)...)
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Type == TypeJSON {
			if !c.Hidden {
				dst[start+to>>3] |= bitmap[from>>3] >> (from & 7) & 1 << (to & 7)
				to++
			}
			from++
		}
	}
	return dst, b[n:], nil
}

// stripBitmap appends the bitmap of the columns that are shown.
func (t *Table) stripBitmap(dst []byte, m *imageScan) (_, bitmap []byte) {
	if m.bitmap == nil {
		return dst, nil
	}
	start, n := len(dst), 0
	dst = append(dst, make([]byte, (len(t.shown.Columns)+7)/8)...)
	for i := range t.Columns {
		if t.Columns[i].Hidden {
			continue
		}
		if m.has(i) {
			dst[start+n>>3] |= 1 << (n & 7)
		}
		n++
	}
	return dst, slices.Clip(dst[start:])
}

// strip moves the image at the front of b to dst, without Hidden columns. kept
// is the number of its other columns.
func (t *Table) strip(dst []byte, m *imageScan, kept int, b []byte) (_, rest []byte, err error) {
	if _, err := imageLen(t, m, b); err != nil {
		return nil, nil, err
	}
	nulls := len(dst)
	dst = append(dst, make([]byte, (kept+7)/8)...)
	pos, copied, bit, to := m.nulls, m.nulls, 0, 0
	for i, w := range t.image.widths {
		if !m.has(i) {
			continue
		}
		null := b[bit>>3]>>(bit&7)&1 != 0
		bit++
		start := pos
		switch {
		case null:
		case w >= 0:
			pos += int(w)
		default:
			size, prefix := prefixed(b, pos, -int(w)) // in range, as imageLen has found
			pos += prefix + size
		}
		if t.Columns[i].Hidden {
			dst, copied = append(dst, b[copied:start]...), pos
			continue
		}
		if null {
			dst[nulls+to>>3] |= 1 << (to & 7)
		}
		to++
	}
	return append(dst, b[copied:pos]...), b[pos:], nil
}
