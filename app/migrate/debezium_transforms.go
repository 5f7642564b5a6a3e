package migrate

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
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
	if d.inCloud && d.take("debezium.unwrap", "after.state.only").boolean(false) {
		d.unwrap("rewrite")
	}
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
	d.addRenames()
	d.addRoutes()
}

var publicTransforms = keyPatterns("io.debezium.* org.apache.kafka.* io.confluent.*.TopicRegexRouter io.confluent.*.TombstoneHandler")

// wrappedTransforms are the classes that a private one may delegate to, each with its typical options.
var wrappedTransforms = [][2]string{
	{"io.debezium.transforms.outbox.EventRouter", "*.table.field* *.route.topic.*"},
	{"io.debezium.transforms.ExtractNewRecordState", "*.delete.*handling.mode *.drop.tombstones *.add.fields *.add.headers"},
	{"io.debezium.transforms.ByLogicalTableRouter", "*.topic.regex"},
	{"org.apache.kafka.connect.transforms.RegexRouter", "*.regex"},
	{"org.apache.kafka.connect.transforms.ReplaceField$Value", "*.exclude *.blacklist"},
	{"org.apache.kafka.connect.transforms.ExtractField$Key"},
	{"org.apache.kafka.connect.transforms.ExtractField$Value"},
	{"org.apache.kafka.connect.transforms.ValueToKey"},
}

func (s smt) rejectPrivate() {
	reason := s.class.value + " has no equivalent"
	own := optionFile{options: s.pending(s.keyPrefix + "*")}
	for _, known := range wrappedTransforms {
		if s.spend(stepsPerPattern) && (strings.Contains(s.class.value, simpleName(known[0])) || own.has(known[1])) {
			s.class.rejectClass(reason, known[0])
		}
	}
	s.class.reject(reason) // the first reason stays
}

func (s smt) translate() {
	if !publicTransforms.MatchString(s.class.value) {
		s.rejectPrivate()
		return
	}
	kind := simpleName(s.class.value)
	switch kind {
	case "RegexRouter", "TopicRegexRouter", "ByLogicalTableRouter", "ToLogicalTopicRouter":
		s.readRouter(kind)
		return
	case "EventRouter":
		s.translateOutbox()
		return
	case "ExtractNewRecordState", "UnwrapFromEnvelope":
		s.translateUnwrap()
	case "ExtractField$Value":
		s.class.resolve(Mapped, "debezium.unwrap")
		if s.unwrapped || s.outboxTables != nil || s.option("debezium.unwrap", "field").value != "after" {
			s.class.reject("only the envelope's field after can be extracted")
		}
		s.unwrap("tombstone")
		s.warn("%s: a row's schema, if messages have one, is no longer marked optional", s.class.Option)
	case "ValueToKey":
		s.requireFlatRows("key_columns")
		fields := s.option("key_columns", "fields")
		s.requireSourceFields(fields)
		s.sink.add("key_columns").set("table", "*.*").set("columns", fields.list(","))
		s.keyFromValue = true
		s.warn("%s: an update of the key columns becomes a delete and an insert, and key schemas keep their names", s.class.Option)
	case "ExtractField$Key":
		s.class.resolve(Mapped, "debezium.key.field")
		s.sink.child("debezium").set("key.field", s.option("debezium.key.field", "field").value)
	case "ReplaceField$Value":
		s.translateReplaceField()
	case "Cast$Value":
		s.translateCast()
	case "InsertField$Value":
		s.translateInsertField()
	case "InsertHeader":
		s.translateInsertHeader()
	case "ReadToInsertEvent":
		if !s.snapshots {
			s.class.resolve(Unnecessary, "the migrated sink takes no snapshot")
			s.warn("%s: the rows of later snapshots have op r, not c", s.class.Option)
			return
		}
		s.class.reject("snapshot rows have op r; pass --offsets to continue without a snapshot")
	case "TombstoneHandler":
		s.option("tombstones", "behavior").choice("warn", "ignore")
		s.dropTombstones()
	case "Filter":
		if !s.predicate.tombstones {
			s.class.reject("conditions are not translated; remove it from transforms with --set, and write the condition in filters")
		}
		s.dropTombstones()
	default:
		s.class.reject(s.class.value + " has no equivalent")
	}
	if s.onlyOutbox() && !strings.HasSuffix(kind, "RecordState") && kind != "InsertHeader" {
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

// dropTombstones also drops the deletes that an earlier transform has left without a value.
func (s smt) dropTombstones() {
	s.class.resolve(Mapped, "tombstones")
	s.tombstones = false
	if s.unwrapped && !s.rewrites {
		s.unwrap("drop")
	}
}

// unwrap replaces the envelope with the row, and returns the section for that.
func (d *debezium) unwrap(deleteMode string) *section {
	d.unwrapped = true
	d.rewrites = strings.HasPrefix(deleteMode, "rewrite")
	return d.sink.child("debezium").child("unwrap").set("delete.tombstone.handling.mode", deleteMode)
}

func (s smt) translateUnwrap() {
	const target = "debezium.unwrap"
	s.class.resolve(Mapped, target)
	if s.unwrapped && s.inCloud {
		s.class.reject("after.state.only already unwraps the rows; to use this transform instead, pass --set after.state.only=false")
	}
	mode, keepTombstones := s.deleteMode()
	s.tombstones = s.tombstones && keepTombstones
	unwrap := s.unwrap(mode)
	s.useRemovedOption("add.source.fields", "add.fields")
	s.useRemovedOption("operation.header", "add.headers")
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
	s.noteAddedFields()
	s.apply(droppedUnless("false", s.keyPrefix+"replace.null.with.default", "NULL always stays null"),
		rejectedUnless("false", s.keyPrefix+"operation.header"),
		unnecessary(s.keyPrefix+"drop.fields.keep.* "+s.keyPrefix+"drop.fields.from.key "+s.keyPrefix+"drop.deletes", reasonUnused))
}

// noteAddedFields keeps later transforms from taking the fields of add.fields for columns.
func (s smt) noteAddedFields() {
	prefix := s.options[s.keyPrefix+"add.fields.prefix"]
	if prefix == nil { // columnsOf knows the default
		return
	}
	for _, field := range s.peek(s.keyPrefix + "add.fields").list(",") {
		if parsed, err := envelope.Parse(field, prefix.value); err == nil {
			s.fields.added = append(s.fields.added, parsed.Name)
		}
	}
}

// useRemovedOption treats an option that Debezium 1.3 removed like its successor, if the connector may be older.
func (s smt) useRemovedOption(old, current string) {
	o := s.peek(s.keyPrefix + old)
	if strings.EqualFold(o.or("false"), "false") {
		return
	}
	o.value = strings.Replace(strings.ToLower(o.value), "true", "op", 1) // operation.header is a switch
	any1x := s.release == "" && s.before(200)
	mayBeOlder := s.before(103) || any1x
	if !mayBeOlder || s.peek(s.keyPrefix+current).value != "" {
		o.resolve(Unnecessary, "Debezium reads only "+current+" here; to replace that, pass --set "+errcode.ShellWord(s.keyPrefix+current+"="+o.value))
		return
	}
	o.key = s.keyPrefix + current
	if empty := s.options[o.key]; empty != nil {
		empty.resolve(Unnecessary, "overridden")
	}
	s.options[o.key] = o
	s.warn("%s applies only before Debezium 1.3; for a later version, pass --debezium-version", o.Option)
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
