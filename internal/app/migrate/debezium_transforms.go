package migrate

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
)

// smt is one of Connect's single message transforms.
type smt struct {
	*debezium
	keyPrefix string
	class     *option
	predicate predicate
}

func (s smt) option(target string, names ...string) *option {
	return s.take(target, product([]string{s.keyPrefix}, "", names)...)
}

func (d *debezium) translateTransforms() {
	chain := d.take("see each transform", "transforms")
	for _, name := range chain.list(",") {
		if !d.spend(stepsPerExpansion + len(d.all) + len(d.captured)) {
			return
		}
		s := smt{debezium: d, keyPrefix: "transforms." + name + "."}
		if s.class = s.option("", "type"); s.class.value == "" {
			if !d.mentions(s.keyPrefix + "type") {
				chain.reject("transform " + name + " has no type")
			}
			continue
		}
		s.predicate = s.readPredicate()
		s.translate()
		if s.class.Fatal {
			d.apply(dropped(s.keyPrefix+"*", "belongs to the unsupported transform"))
		}
		d.apply(rejected(s.keyPrefix+"*", "this option of the transform has no equivalent"))
	}
	d.addRoutes()
}

func (s smt) translate() {
	kind := simpleName(s.class.value)
	if !strings.HasPrefix(s.class.value, "io.debezium.") && !strings.HasPrefix(s.class.value, "org.apache.kafka.") {
		kind = ""
	}
	switch kind {
	case "RegexRouter", "ByLogicalTableRouter", "ToLogicalTopicRouter":
		s.readRouter(kind)
		return
	case "EventRouter":
		s.translateOutbox()
		return
	case "ExtractNewRecordState", "UnwrapFromEnvelope":
		s.translateUnwrap()
	case "ValueToKey":
		s.requireFlatRows("key_columns")
		s.sink.add("key_columns").set("table", "*.*").set("columns", s.option("key_columns", "fields").list(","))
		s.keyFromValue = true
		s.warn("%s: an update of the key columns becomes a delete and an insert, and key schemas keep their names", s.class.Option)
	case "ExtractField$Key":
		s.class.resolve(Mapped, "debezium.key.field")
		s.sink.child("debezium").set("key.field", s.option("debezium.key.field", "field").value)
	case "ReplaceField$Value":
		s.requireFlatRows("columns.exclude")
		o := s.option("columns.exclude", "exclude", "blacklist")
		if strings.Contains(o.value, "__") {
			o.reject("only columns can be removed")
		}
		s.sink.add("columns").set("table", "*.*").set("exclude", o.list(",")).set("if_exists", true).set("clear_key", true)
	case "ReadToInsertEvent":
		if !s.snapshots {
			s.class.resolve(Unnecessary, "the migrated sink takes no snapshot")
			s.warn("%s: the rows of later snapshots have op r, not c", s.class.Option)
			return
		}
		s.class.reject("snapshot rows have op r; pass --offsets to continue without a snapshot")
	case "Filter":
		s.class.reject("conditions are not translated; remove it from transforms with --set, and write the condition in filters")
	default:
		s.class.reject(s.class.value + " has no equivalent")
	}
	if s.onlyOutbox() && !strings.HasSuffix(kind, "RecordState") {
		s.class.reject("outbox events cannot be transformed")
	}
	if !s.appliesToAllRows() {
		s.predicate.option.reject("this transform must apply to all captured tables; use one sink for each group of tables")
	}
}

func (s smt) requireFlatRows(target string) {
	s.class.resolve(Mapped, target)
	if !s.unwrapped {
		s.class.reject("supported only after ExtractNewRecordState")
	}
}

func (s smt) translateUnwrap() {
	const target = "debezium.unwrap"
	s.class.resolve(Mapped, target)
	s.unwrapped = true
	mode, keepTombstones := s.deleteMode()
	s.tombstones = s.tombstones && keepTombstones
	unwrap := s.sink.child("debezium").child("unwrap").set("delete.tombstone.handling.mode", mode)
	for _, key := range []string{"add.fields", "add.headers"} {
		o := s.option(target, key)
		unwrap.set(key, slices.DeleteFunc(o.list(","), func(field string) bool {
			_, err := envelope.Parse(field, "__")
			if err != nil {
				s.warn("%s: %s is left out, because MySQL's envelope has no such field", o.Option, field)
			}
			return err != nil
		}))
		if prefix := s.options[s.keyPrefix+key+".prefix"]; prefix != nil { // an empty prefix counts
			prefix.resolve(Mapped, target)
			unwrap.set(key+".prefix", &prefix.value)
		}
	}
	s.apply(dropped(s.keyPrefix+"replace.null.with.default", "NULL always stays null"),
		rejectedUnless("false", s.keyPrefix+"operation.header"),
		unnecessary(s.keyPrefix+"drop.fields.keep.* "+s.keyPrefix+"drop.fields.from.key "+s.keyPrefix+"drop.deletes", reasonUnused))
}

// deleteMode returns the message for a delete, and whether the connector's
// tombstone follows it. Debezium 3.2 removed the older options and changed the default.
func (s smt) deleteMode() (mode string, keepTombstones bool) {
	const target = "debezium.unwrap, tombstones"
	current := s.option(target, "delete.tombstone.handling.mode")
	deletes, tombstones := s.option(target, "delete.handling.mode"), s.option(target, "drop.tombstones")
	old := current.value == "" && s.before(302)
	if current.value == "" && s.version == 0 {
		if old = deletes.value+tombstones.value != ""; old {
			s.warn("assuming Debezium before 3.2, because later versions ignore delete.handling.mode and drop.tombstones; pass --debezium-version to be sure")
		} else {
			s.warn("assuming Debezium 3.2 or later, which unwraps deletes to tombstones; earlier versions drop them. Pass --debezium-version to be sure")
		}
	}
	if old {
		return strings.Replace(deletes.choice("drop", "none", "rewrite"), "none", "tombstone", 1), !tombstones.boolean(true)
	}
	deletes.resolve(Unnecessary, "replaced by delete.tombstone.handling.mode")
	tombstones.resolve(Unnecessary, "replaced by delete.tombstone.handling.mode")
	mode = current.choice("tombstone", "delete-to-tombstone", "drop", "rewrite", "rewrite-with-tombstone")
	return mode, mode == "rewrite-with-tombstone"
}
