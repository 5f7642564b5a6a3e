package policy

import (
	"slices"
	"testing"
)

var charged = Decision{Action: Apply, Charged: true}

func TestRemovals(t *testing.T) {
	for name, c := range map[string]struct {
		table Table
		key   Difference
		want  Decision
	}{
		"own key":                     {Table{}, Difference{}, charged},
		"hashed key":                  {Table{Tombstones: true}, Difference{NeedsTombstone: true}, charged},
		"sink without tombstones":     {Table{}, Difference{NeedsTombstone: true}, ask(NoTombstones)},
		"row in another partition":    {Table{Mirror: true}, Difference{RowElsewhere: true}, ask(OtherPartition)},
		"approved":                    {Table{Approved: true}, Difference{RowElsewhere: true, NeedsTombstone: true}, apply},
		"cascade out of the filter":   {Table{Cascaded: true}, Difference{RowFiltered: true, PassesFilter: true}, charged},
		"unlogged move out of it":     {Table{}, Difference{RowFiltered: true, PassesFilter: true}, ask(OutsideFilter)},
		"refill out of the filter":    {Table{Refilled: true}, Difference{RowFiltered: true, PassesFilter: true}, charged},
		"refill and a new filter":     {Table{Refilled: true}, Difference{RowFiltered: true}, ask(OutsideFilter)},
		"refill and --delete-extra":   {Table{Refilled: true, Approved: true, Command: true}, Difference{RowFiltered: true, PassesFilter: true}, ask(OutsideFilter)},
		"truncated and dropped":       {Table{Mirror: true, Emptied: true, Dropped: true}, Difference{}, ask(DroppedTable)},
		"narrower filter":             {Table{Cascaded: true}, Difference{RowFiltered: true}, ask(OutsideFilter)},
		"and verify --delete-extra":   {Table{Approved: true, Command: true}, Difference{RowFiltered: true}, ask(OutsideFilter)},
		"table that was not read":     {Table{Approved: true}, Difference{MayBeUnread: true}, ignore},
		"another format":              {Table{}, Difference{Last: Undecodable}, ask(OtherFormat)},
		"protected key":               {Table{Approved: true}, Difference{NeedsTombstone: true, Protected: true}, report(ProtectedKey)},
		"replaced tool":               {Table{Approved: true}, Difference{Owner: Silent}, ask(SilentProducer)},
		"adopted":                     {Table{}, Difference{Owner: Adopted}, apply},
		"active producer":             {Table{Approved: true}, Difference{Owner: Active}, report(ActiveProducer)},
		"another shard":               {Table{Approved: true}, Difference{Owner: Peer}, ignore},
		"at least once":               {Table{AtLeastOnce: true, Approved: true}, Difference{}, report(AtLeastOnce)},
		"dropped table":               {Table{Mirror: true, Dropped: true}, Difference{}, ask(DroppedTable)},
		"recreated table":             {Table{Recreated: true}, Difference{}, ask(DroppedTable)},
		"recreated table of a mirror": {Table{Mirror: true, Recreated: true}, Difference{}, charged},
		"truncated table":             {Table{Emptied: true}, Difference{}, apply},
		"earlier form of a live row":  {Table{}, Difference{Replaced: true}, apply},
		"cascade":                     {Table{}, Difference{ParentDeleted: true}, charged},
		"cascade in a mirror":         {Table{Mirror: true}, Difference{ParentDeleted: true}, apply},
		"key update":                  {Table{}, Difference{ParentUpdated: true}, charged},
		"key update in a mirror":      {Table{Mirror: true}, Difference{ParentUpdated: true}, apply},
		"changing key":                {Table{Approved: true}, Difference{Unproven: true}, retry},
		"removal without effect":      {Table{}, Difference{Repeated: true}, report(Ineffective)},
	} {
		c.table.AllowedDeletes, c.key.Remove = 1, true
		if got := Decide(c.table, []Counted{{c.key, 1}})[0]; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRows(t *testing.T) {
	for name, c := range map[string]struct {
		table Table
		row   Difference
		want  Decision
	}{
		"stale":                     {Table{TopicExpires: true}, Difference{Last: OtherValues}, apply},
		"older than the sink":       {Table{}, Difference{Last: Absent, Selected: true}, ignore},
		"strict":                    {Table{Strict: true, WasExcluded: true}, Difference{Last: Absent}, apply},
		"covered":                   {Table{TopicExpires: true}, Difference{Last: Absent, Covered: true}, apply},
		"new parent value":          {Table{TopicExpires: true}, Difference{Last: Absent, Cascaded: true}, apply},
		"mirror":                    {Table{Mirror: true}, Difference{Last: Absent, Selected: true}, apply},
		"outside snapshot.where":    {Table{Mirror: true}, Difference{Last: Absent, Covered: true}, ignore},
		"fill of an expiring topic": {Table{Mirror: true, TopicExpires: true}, Difference{Last: Absent, Selected: true}, report(TopicExpires)},
		"expired":                   {Table{TopicExpires: true}, Difference{Last: Absent, Covered: true, MayHaveExpired: true}, report(TopicExpires)},
		"deleted topic":             {Table{Strict: true, TopicUnavailable: true}, Difference{Last: Absent}, report(TopicMissing)},
		"too large":                 {Table{Oversized: true}, Difference{Last: OtherValues, Repeated: true}, report(Oversized)},
		"stub":                      {Table{Strict: true}, Difference{Last: Stub}, ignore},
		"outdated stub":             {Table{}, Difference{Last: OutdatedStub}, apply},
		"out of an exclusion":       {Table{Mirror: true, Approved: true, WasExcluded: true}, Difference{Last: Absent, Selected: true}, ask(Exclusion)},
		"older columns":             {Table{}, Difference{Last: OlderColumns}, report(ColumnsChanged)},
		"after_alter":               {Table{AfterAlter: true}, Difference{Last: OlderColumns}, apply},
	} {
		if got := Decide(c.table, []Counted{{c.row, 1}})[0]; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestDifferencesThatDependOnEachOther(t *testing.T) {
	var (
		gone     = Counted{Difference{Remove: true}, 60}
		moved    = Counted{Difference{Remove: true, MayHaveMoved: true}, 60}
		cascaded = Counted{Difference{Remove: true, ParentDeleted: true}, 5000}
		older    = Counted{Difference{Last: Absent}, 1}
		covered  = Counted{Difference{Last: Absent, Covered: true}, 1}
		tooLarge = Counted{Difference{Last: Absent, Covered: true, Repeated: true}, 1}
	)
	for name, c := range map[string]struct {
		table Table
		all   []Counted
		want  []Decision
	}{
		"older rows do not hold up deletes": {Table{}, []Counted{gone, older}, []Decision{charged, ignore}},
		"a moved row is published":          {Table{}, []Counted{moved, covered}, []Decision{charged, apply}},
		"an older row may be the new form":  {Table{}, []Counted{moved, older}, []Decision{ask(MovedRows), ask(MovedRows)}},
		"the approval publishes it":         {Table{Approved: true, TopicExpires: true}, []Counted{moved, older}, []Decision{apply, apply}},
		"the new form does not fit":         {Table{Approved: true, Oversized: true}, []Counted{moved, tooLarge}, []Decision{report(Oversized), report(Oversized)}},
		"an approval covers a few more":     {Table{Approved: true, ShownDeletes: 4900}, []Counted{cascaded}, []Decision{apply}},
		"but not many more":                 {Table{Approved: true, ShownDeletes: 150}, []Counted{cascaded}, []Decision{ask(DeleteLimit)}},
		"the limit applies to the sum":      {Table{Mirror: true}, []Counted{gone, moved, cascaded}, []Decision{ask(DeleteLimit), ask(DeleteLimit), apply}},
	} {
		c.table.AllowedDeletes = 100
		if got := Decide(c.table, c.all); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRowsOfAPeer(t *testing.T) {
	differences := []Counted{
		{Difference{Last: OtherValues, Contested: true}, 1},
		{Difference{Last: OtherValues}, 1},
		{Difference{Remove: true, Replaced: true, NeedsTombstone: true}, 1}, // its row would follow
	}
	if got := Decide(Table{Tombstones: true}, differences); !slices.Equal(got, []Decision{report(PeerRows), apply, report(PeerRows)}) {
		t.Errorf("an automatic repair: %+v", got)
	}
	if got := Decide(Table{Tombstones: true, Command: true}, differences); !slices.Equal(got, []Decision{apply, apply, apply}) {
		t.Errorf("verify --repair: %+v", got)
	}
}
