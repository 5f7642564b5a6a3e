// Package drift owns the state of each table of a sink: whether its topic is equal to it,
// why not, and what is due for it (I17: a topic equals its table, or binlogmq says why not).
//
//	stream events ─┐
//	observations  ─┤                          ┌─> a state, with one reason and one fix
//	comparisons   ─┼─> Apply ─> Ledger ─> Decide
//	choices       ─┘                          └─> the next work: nothing, some keys, or a scan
//
// [Apply] and [Decide] do no I/O and read no clock. Only Apply changes what a [Ledger] knows;
// everything else gets copies, and [Encode] keeps the text of what has not changed. Package state
// locks and saves the ledger, and package repair does the work.
//
// # Terms
//
//   - Timestamp: a time that never goes back, and so orders events and results.
//
// # Records
//
//	Record        A doubt: events of one cause that may have made a table differ. It needs a
//	              scan, a repair of some parent keys, or nothing because repairs have done
//	              what they can. It also has the deletes that wait, and their approval.
//	              The table in causes.go gives each cause its traits.
//	Proof         When the table was last compared and found equal, why that proof is void,
//	              and whether a scan is due for a reason that no Record has.
//	Verdict       What the last comparison left: an obstacle, its keys, and a hash of the
//	              settings that could lift it.
//	Rights        What repairs may assume and do: coverage, exclusion, and the recent deletes.
//	Observations  What the source and the broker deny or have lost.
//	Sink          For all tables: the settings and the server that proofs rest on, the last
//	              break of the stream, and the audit.
//
// # Transitions
//
//	Input            Effect                                          State
//	Event            adds or extends a Record                        repairing
//	OutboxGap        adds or extends the record of an outbox         none; it is no Table
//	HeldBack         adds or removes the record of a held-back table none; likewise
//	HeldBackRows     notes that such a table has rows                none; likewise
//	Created          voids the proof, lifts the obstacle             unchecked
//	Broken           voids all proofs of a sink                      unchecked, and a scan
//	ServerObserved   is Broken if the server has changed
//	Rewound          voids the proof                                 unchecked, and a scan
//	PartialRowPublished, RowImageObserved
//	                 void the proof; if the server is the cause,     repairing, or cannot converge
//	                 only an audit scans
//	Unsearched       voids the proof                                 unchecked; a scan each hour
//	RowsPublished    has waiting deletes counted again, after a pause
//	Configured       voids the proofs that rest on other settings;   unchecked; a mirror scans
//	                 forgets the tables that leave or return
//	Listed           voids the proof of a mirror's that are missing  unchecked, and a scan
//	AccessObserved   sets a denial; its end voids the proof          cannot converge; then a scan
//	TopicObserved    likewise; a lost message voids the proof        unchecked, and a scan
//	BasisChanged     asks for a scan despite the obstacle
//	Differs          makes sure that there is a Record               repairing
//	Published        counts a repair against max_deletes, and
//	                 forgets the columns that an ALTER added
//	Compared, clean  proves the table, clears older doubts           equal, unless doubts remain
//	Compared, else   sets an obstacle; older doubts need nothing     needs approval, cannot converge
//	Refused, Gone    likewise, without a comparison                  cannot converge
//	Failed           delays the next scan; the third is an obstacle  cannot converge
//	KeysRepaired     clears the cascades up to a time                as before them
//	KeysDiffer       asks for a scan, or adds to the obstacle
//	KeysUnreachable  marks the records that only an operator clears  cannot converge
//	ScanNeeded       gives up on the parent keys
//	Tick, Swept      begin and end an audit, a fill, the scans after a break, or a Record for
//	                 several tables
//	Approved         lets the next repair delete what was shown      repairing
//	Adopted          likewise, for another producer's keys           repairing
//	Acknowledged     clears older doubts                             unchecked
//	Verified         is a clean Compared from the verify command     equal, unless doubts remain
//	Refuted          voids the proof, and starts no repair           unchecked
//	Forgotten        deletes all that is known about a sink
//
// With on_drop: keep, Decide shows a dropped table with an obstacle as kept; see [Settings.Keeps].
//
// # Why it is right
//
// Every input has a timestamp from a [Clock], which never goes back. A comparison has the timestamp
// of its beginning, and clears only what is older. It is ignored if a later one has already
// reported. Three rules follow, which model_test.go checks with every input, under
// crashes, reloads, late results and clock steps.
//
// A table is never equal against known evidence. Evidence is kept as a Record, a void proof
// or a denial, and saved at once. Comparing the present with the proof would not do, because
// a grant or a setting can change and change back.
//
// A table converges, or says why. A Record that needs nothing exists only next to an obstacle
// or a scan that is due, and each obstacle has a fix.
//
// Nothing is deleted without a right. An approval has the number of keys that were shown, ends
// with the Record that it is on, and cannot grow. Package policy weighs these rights.
package drift
