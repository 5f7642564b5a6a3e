package migrate

import (
	"fmt"
	"strings"
	"testing"
)

// afterUnwrap returns a connector with the given transforms, each as "Class option=value ...".
func afterUnwrap(transforms ...string) string {
	text, chain := unwrapBase, "transforms=t"
	for i, transform := range transforms {
		words := strings.Fields(transform)
		chain += fmt.Sprintf(",x%d", i)
		text += fmt.Sprintf("transforms.x%d.type=org.apache.kafka.connect.transforms.%s\n", i, words[0])
		for _, option := range words[1:] {
			text += fmt.Sprintf("transforms.x%d.%s\n", i, option)
		}
	}
	return text + chain + "\n"
}

// test/compat compares the messages with those of Connect.
func TestTransformsOfFields(t *testing.T) {
	const aToB, refused = "ReplaceField$Value renames=a:b", "[MIGRATE_UNSUPPORTED] cannot migrate transforms."
	const region = "InsertField$Value static.field=region static.value=eu"
	for _, c := range [][2]string{
		{afterUnwrap(aToB), "rename: a: b if_exists: true ... mapped transforms.x0.renames: columns.rename"},
		{afterUnwrap("ReplaceField$Value renames=a:b,b:a"), "rename: a: b b: a"},
		{afterUnwrap(aToB, "ReplaceField$Value renames=b:c"), "rename: a: c b: c"},
		{afterUnwrap(aToB, "ReplaceField$Value exclude=b"), "exclude: [a, b]"},
		{afterUnwrap("Cast$Value spec=a:string,b:INT64,c:float64,d:boolean"),
			`compute: a: string(row["a"]) b: int(row["b"]) c: double(row["c"]) d: int(row["d"] + 0) != 0 if_exists: true`},
		{afterUnwrap(aToB, "Cast$Value spec=b:string"), `compute: a: string(row["a"]) b: string(row["b"])`},
		{afterUnwrap(region), `compute: region: '"eu"'`},
		{afterUnwrap("InsertField$Value static.field=region? static.value="), `compute: region: '""'`},
		{afterUnwrap("ValueToKey fields=a", aToB), "columns: [a] ... rename: a: b"},

		{afterUnwrap("Cast$Value spec=a:int32"), refused + "x0.spec ... cannot have the type int32"},
		{afterUnwrap("Cast$Value spec=string"), refused + "x0.spec"},
		{afterUnwrap("Cast$Value spec=__deleted:boolean"), refused + "x0.spec ... only columns"},
		{afterUnwrap("Cast$Value spec=a:int64", "Cast$Value spec=a:string"), refused + "x1.spec ... cast twice"},
		{afterUnwrap("Cast$Key spec=a:string"), refused + "x0.type"},
		{afterUnwrap("InsertField$Value timestamp.field=at"), refused + "x0.timestamp.field"},
		{afterUnwrap("InsertField$Value static.field=region! static.value=eu"), refused + "x0.static.field ... always optional"},
		{afterUnwrap(region, "ReplaceField$Value renames=region:zone"), refused + "x1.renames ... only columns"},
		{afterUnwrap(aToB, "ValueToKey fields=b"), refused + "x1.fields"},
		{afterUnwrap("ReplaceField$Value renames=cdc_op:op") + "transforms.t.add.fields=op\ntransforms.t.add.fields.prefix=cdc_", refused + "x0.renames"},
		{connectorBase + "transforms=c\ntransforms.c.type=org.apache.kafka.connect.transforms.Cast$Value\ntransforms.c.spec=op:string",
			refused + "c.type ... only after ExtractNewRecordState"},
	} {
		expect(t, describe(t, Input{}, c[0]), c[1])
	}
}
