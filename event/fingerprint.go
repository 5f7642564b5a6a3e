package event

// Fingerprint identifies the binlog that leads to a position by its content. File
// names, offsets and GTIDs do not, because a reset or a restore reuses them (I15).
// A zero field is unknown, and proves nothing.
type Fingerprint struct {
	// File and Offset are those of the position. If a program changes only the
	// position's, the fingerprint is ignored.
	File   string `json:"file,omitempty"`
	Offset uint64 `json:"offset,omitempty"`

	Created uint32 `json:"created,omitempty"` // Unix time at which the position's file was created
	Last    Stamp  `json:"last,omitzero"`     // the last transaction that changed anything

	// Without GTIDs, these say what else has been read: all that was committed up to
	// Since, and what each of the other recent origins committed up to its entry.
	Since  int64     `json:"since,omitempty"`
	Others [3]Origin `json:"others,omitzero"`

	// Without GTIDs, no transaction after Captured has changed a captured table. A replica
	// may have filtered those, and then has no trace of them.
	Captured Origin `json:"captured,omitzero"`

	Errant *Errant `json:"errant,omitempty"` // nil unless a MySQL replica with GTIDs was read
}

// Origin names a transaction by where and when it was first committed. Since MySQL
// 8.0, replicas log both unchanged, with or without GTIDs.
type Origin struct {
	ServerID uint32 `json:"server_id,omitempty"`
	Commit   int64  `json:"commit,omitempty"` // Unix microseconds; 0 if not logged
}

// Stamp describes a transaction well enough to recognize it.
type Stamp struct {
	Origin
	GTID      GTID   `json:"gtid,omitzero"`
	Began     uint32 `json:"began"`               // Unix time of its first change
	Sum       uint32 `json:"sum,omitempty"`       // of the beginning of that change
	Reordered bool   `json:"reordered,omitempty"` // it was read from a replica that may change the commit order

	// These hold only on the position's server.
	File  string `json:"file,omitempty"`
	Start uint64 `json:"start,omitempty"`
}

// IsZero reports whether s describes no transaction.
func (s Stamp) IsZero() bool { return s.Began == 0 }

// Same reports whether two stamps from different servers may describe one transaction.
// A replica keeps its times, but may log its rows in another layout. One that is applied
// by hand keeps only its content.
func (s Stamp) Same(other Stamp) bool {
	return s.Sum == other.Sum || s.ServerID == other.ServerID && (s.Began == other.Began || s.Commit != 0 && s.Commit == other.Commit)
}

// Origin returns where and when t was first committed.
func (t *Txn) Origin() Origin {
	if !t.Evidence.OriginalTime {
		return Origin{ServerID: t.ServerID}
	}
	return Origin{t.ServerID, t.Time}
}

// Stamp describes t. It is zero if t changes nothing.
func (t *Txn) Stamp() (s Stamp) {
	if t.Evidence.Began != 0 {
		s.describe(t)
	}
	return s
}

// describe sets all fields in place, which saves each transaction several copies.
func (s *Stamp) describe(t *Txn) {
	s.GTID = t.GTID
	s.Origin, s.File, s.Start = t.Origin(), t.File, t.Start
	s.Began, s.Sum, s.Reordered = t.Evidence.Began, t.Evidence.Sum, t.Evidence.Reordered
}

// Evidence is what a transaction contributes to a [Fingerprint].
type Evidence struct {
	Created      uint32 // Unix time at which its file was created
	Began        uint32 // Unix time of its first change; 0 if it has none
	Sum          uint32 // of the beginning of that change
	OriginalTime bool   // Txn.Time is the commit time at its origin, in microseconds
	Reordered    bool   // it comes from a replica that may change the commit order
	CapturedDDL  bool   // without GTIDs: one of its statements concerns a captured table
	Harmless     bool   // a replica wrote it by itself, and it changed no captured row or definition
}

// Elsewhere returns the part of f that holds on every server.
func (f Fingerprint) Elsewhere() Fingerprint {
	f.File, f.Offset, f.Created, f.Last.File, f.Last.Start = "", 0, 0, "", 0
	return f
}

// Covers reports whether a transaction is before the position, as far as commit
// times show.
func (f *Fingerprint) Covers(t Origin) bool {
	if t.ServerID == f.Last.ServerID {
		return t.Commit <= f.Last.Commit
	}
	for _, o := range f.Others {
		if o.ServerID == t.ServerID {
			return t.Commit <= o.Commit
		}
	}
	return t.Commit <= f.Since
}

// BeforeFirstGTID reports whether the server of p had GTIDs enabled, but had not assigned any.
// Positions without a fingerprint may be too old to have ByFile.
func (p *Position) BeforeFirstGTID() bool {
	return p.GTIDs.IsEmpty() && !p.ByFile && p.Fingerprint.Created != 0
}

// Advance moves p to the End event of the next transaction.
func (p *Position) Advance(end *Event) {
	t, f := end.Txn, &p.Fingerprint
	if p.ServerUUID != t.ServerUUID {
		*f = f.Elsewhere()
	}
	p.File, p.Offset, p.ServerUUID = end.File, end.Next, t.ServerUUID
	hasGTID := !t.GTID.IsZero()
	switch {
	case hasGTID:
		if p.Suspended != nil {
			p.GTIDs, p.ByFile, p.Suspended = p.Suspended.Clone(), false, nil
		}
		p.GTIDs.Add(t.GTID)
	case t.SuspendsGTIDs && p.Suspended == nil:
		p.GTIDs, p.ByFile, p.Suspended = GTIDSet{}, true, new(p.GTIDs)
	}
	if t.Snapshot != nil {
		return
	}
	if f.Created = t.Evidence.Created; f.Created != 0 {
		f.File, f.Offset = p.File, p.Offset
	}
	if t.Evidence.Harmless {
		f.NoteHarmless(t.GTID)
	}
	if t.Evidence.Began == 0 {
		return
	}
	if t.Evidence.OriginalTime && !hasGTID {
		f.noteOrigin(t.Origin())
		if end.Index > 0 || t.Evidence.CapturedDDL || f.Captured == (Origin{}) {
			f.noteCaptured(t)
		}
	}
	f.Last.describe(t)
}

func (f *Fingerprint) noteCaptured(t *Txn) {
	f.Captured = t.Origin()
	if t.Evidence.Reordered {
		f.Captured.Commit = 0 // it says nothing about what else has been read
	}
}

// noteOrigin keeps the last commit of the origin that next takes over from.
func (f *Fingerprint) noteOrigin(next Origin) {
	switch {
	case f.Last.Commit == 0:
		f.Since = next.Commit
	case f.Last.ServerID != next.ServerID:
		kept := f.Last.Origin
		for i := range f.Others {
			if f.Others[i], kept = kept, f.Others[i]; kept.ServerID == next.ServerID {
				break
			}
		}
	}
}
