package migrate

import "testing"

func TestOldIncludeOptionsGetTheirFilter(t *testing.T) {
	for _, c := range []struct{ options, filter, tables string }{
		{"include_dbs=db\ninclude_tables=t", "exclude: *.*, include: db.t", "tables: [db.t]"},
		{"include_dbs=a,b\ninclude_tables=t,/^log_/", "exclude: *.*, include: a.t, include: a./^log_/, include: b.t, include: b./^log_/", "tables: [a.t, a.log_*, b.t, b.log_*]"},
		{"include_dbs=a\ninclude_tables=my table", "exclude: *.*, include: a.`my table`", "a.my"},
		{"include_dbs=a\ninclude_tables=/^t/\nexclude_tables=t1\nblacklist_tables=t2", "exclude: *.*, include: a./^t/, exclude: *.t1, blacklist: *.t2", "tables: [a.t*, '!*.t1', '!*.t2']"},
	} {
		expect(t, describe(t, Input{}, maxwellBase+c.options), "[MIGRATE_UNSUPPORTED] ... pass --set 'filter="+c.filter+"'")
		expect(t, describe(t, Input{Set: []string{"filter=" + c.filter}}, maxwellBase+c.options), c.tables)
	}
}

func TestRenamesCanBeIgnored(t *testing.T) {
	const renames = unwrapBase + "transforms=t,r\ntransforms.r.type=org.apache.kafka.connect.transforms.ReplaceField$Value\ntransforms.r.renames=a:b"
	expect(t, describe(t, Input{}, renames+",__deleted:gone"), "[MIGRATE_UNSUPPORTED] ... --ignore transforms.r.renames")
	got := describe(t, Input{Ignore: []string{"transforms.r.renames"}}, renames)
	expect(t, got, "unwrap:")
	reject(t, got, "if_exists")
}
