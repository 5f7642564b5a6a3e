package migrate

import (
	"regexp"
	"strings"
)

// converter describes how Connect serializes keys or values.
type converter struct {
	class   *option
	kind    string // json, avro, string or bytes
	schemas bool   // JSON includes the schema
}

// converterKinds has Connect's class names and Debezium Server's format names.
var converterKinds = map[string]string{
	"json": "json", "jsonbytearray": "json", "avro": "avro", "string": "string", "simplestring": "string",
	"bytearray": "bytes", "binarydata": "bytes", "bytebuffer": "bytes", "binary": "bytes",
}

// simpleName returns a Java class name without its package.
func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

func (d *debezium) readConverter(side string) converter {
	key := side + ".converter"
	c := converter{class: d.take("codec", key)}
	c.kind = converterKinds[strings.TrimSuffix(strings.ToLower(simpleName(c.class.or("json"))), "converter")]
	switch c.kind {
	case "":
		c.class.reject("only JSON, Avro, string and byte converters are supported")
		d.apply(unnecessary(key+".*", "belongs to the unsupported converter"))
	case "json":
		c.schemas = d.take("debezium.schemas.enable", key+".schemas.enable", "converter.schemas.enable").boolean(true)
		if !strings.EqualFold(d.peek("decimal.handling.mode").or("precise"), "precise") {
			d.apply(unnecessary(key+".decimal.format", reasonUnused))
		}
		d.apply(rejectedUnless("base64", key+".decimal.format"))
	case "bytes":
		d.apply(unnecessary(key+".delegate.*", "messages other than outbox events are JSON"))
	}
	if c.class.value == "" && d.peek("debezium.sink.type", "offset.storage").value == "" && !d.inPulsar {
		d.warn("the worker chooses %s and its options; assuming JSON with schemas.enable=%t. Pass its properties, Compose file or KafkaConnect resource as a second file", key, c.schemas)
	}
	return c
}

// debeziumModes are the options that keep their names, with Debezium's default first.
var debeziumModes = [][]string{
	{"decimal.handling.mode", "precise", "string", "double"},
	{"time.precision.mode", "adaptive_time_microseconds", "microseconds", "connect", "isostring"},
	{"bigint.unsigned.handling.mode", "long", "precise"},
	{"binary.handling.mode", "bytes", "base64", "base64-url-safe", "hex"},
}

func (d *debezium) translateFormat() {
	d.key, d.value = d.readConverter("key"), d.readConverter("value")
	d.tombstones = d.take("tombstones", "tombstones.on.delete").boolean(true)
	if d.inPulsar {
		d.translatePulsarFormat()
	}
	strategy := d.take("topic", "topic.naming.strategy")
	if name := simpleName(strategy.value); name != "" && name != "DefaultTopicNamingStrategy" {
		strategy.reject("only DefaultTopicNamingStrategy is supported; use routes")
	}
	d.sink.set("topic", d.namespace+d.defaultTopic("{schema}.{table}")).set("codec", "debezium")
	format := d.sink.child("debezium").set("topic.prefix", d.prefix)
	for _, mode := range debeziumModes {
		format.set(mode[0], d.take("debezium."+mode[0], mode[0]).choice(mode[1:]...))
	}
	d.translateCustomConverters(format)
	const failures = "event.converting.failure.handling.mode"
	if d.take("debezium."+failures, failures).choice("warn", "skip", "fail") == "fail" {
		format.set(failures, "fail")
	}
	if d.before(200) {
		format.set("schema.name.adjustment.mode", "avro")
	}
	if d.take("debezium.field.name.adjustment.mode", "sanitize.field.names").boolean(false) {
		format.set("field.name.adjustment.mode", "avro")
	}
	for _, o := range d.pending("schema.name.adjustment.mode field.name.adjustment.mode") {
		format.set(o.key, d.take("debezium."+o.key, o.key).choice("none", "avro", "avro_unicode"))
	}
	if d.value.kind == "json" && !d.value.schemas && !d.key.schemas {
		d.apply(unnecessary("*.propagate.source.type", "messages have no schemas"))
	}
}

var booleanConverter = regexp.MustCompile(`^io\.debezium\.connector\.\w+\.converters\.TinyIntOneToBooleanConverter$`)

// translateCustomConverters maps the converters of column types, of which only the boolean one has an equivalent.
func (d *debezium) translateCustomConverters(format *section) {
	const target = "debezium.booleans"
	names := d.take("see each converter", "converters")
	for _, name := range names.list(",") {
		class := d.take(target, name+".type")
		switch {
		case !d.spend(stepsPerExpansion + len(d.all)):
			return
		case !d.mentions(name + ".type"):
			names.reject("converter " + name + " has no type")
		case booleanConverter.MatchString(class.value):
			format.set("booleans", true)
			d.warn("%s: a TINYINT(1) column stays a number in keys, and a negative value is true", class.Option)
			if selector := d.take(target, name+".selector"); !d.selectsAllColumns(selector) {
				selector.reject("every TINYINT(1) column becomes a boolean, or none")
			}
			d.apply(rejectedUnless("true", name+".length.checker"))
		default:
			class.reject("Java plugins do not run; only TinyIntOneToBooleanConverter has an equivalent")
		}
	}
}

// selectsAllColumns reports whether a list of columns is empty, or has every column of the captured tables.
func (d *debezium) selectsAllColumns(o *option) bool {
	var tables []string
	for _, column := range d.includeList(o, 3) {
		if table, ok := strings.CutSuffix(column, ".*"); ok {
			tables = append(tables, table)
		}
	}
	return d.covers(tables, d.captured)
}

func (d *debezium) defaultTopic(table string) string {
	return d.prefix + d.delimiter + strings.Replace(table, ".", d.delimiter, 1)
}

// translateConverters runs after the transforms, because outbox events allow more converters.
func (d *debezium) translateConverters() {
	format := d.sink.child("debezium")
	if d.value.kind == "avro" {
		d.sink.set("codec", "avro")
		d.translateRegistry()
	} else {
		format.set("schemas.enable", d.value.schemas)
		if d.value.kind != "json" && !d.onlyOutbox() {
			d.value.class.reject("row changes need the JSON or Avro converter")
		}
	}
	switch {
	case d.key.kind == "bytes" && !d.onlyOutbox(), d.key.kind == "avro" && d.value.kind != "avro":
		d.key.class.reject("keys must be JSON, strings or, with Avro values, Avro")
	case d.key.kind == "string" || d.value.kind == "avro":
		format.set("key.converter", d.key.kind)
	}
	if d.key.kind == "json" && d.key.schemas != d.value.schemas {
		format.set("key.schemas.enable", d.key.schemas)
	}
}

var urlCredentials = regexp.MustCompile(`//[^/]*@`)

func (d *debezium) translateRegistry() {
	if strings.Contains(d.value.class.value, "apicurio") {
		d.value.class.reject("only Confluent's wire format is supported; use its converter class and schema.registry.url with Apicurio's ccompat API")
	}
	take := func(target string, names ...string) *option {
		return d.takeRaw("avro.registry."+target, product([]string{"value.converter.", "key.converter.", "converter."}, "", names)...)
	}
	url := take("url", "schema.registry.url")
	login := take("user", "basic.auth.user.info", "schema.registry.basic.auth.user.info").value != "" || urlCredentials.MatchString(url.value)
	url.value = urlCredentials.ReplaceAllString(url.value, "//")
	registry := d.sink.child("avro").child("registry").set("url", d.requiredSetting(url, "REGISTRY_URL", "http://registry:8081"))
	if login {
		registry.set("user", d.variable("REGISTRY_USER", "the schema registry's user", "cdc")).
			set("password", d.variable("REGISTRY_PASSWORD", "the schema registry's password", "secret"))
	}
	trust, keys := take("tls", "schema.registry.ssl.truststore.location"), take("tls", "schema.registry.ssl.keystore.location")
	if trust.value+keys.value != "" {
		d.setKeyStores(registry.child("tls"), "REGISTRY", trust, keys)
	}
	registry.set("auto_register", take("auto_register", "auto.register.schemas").boolean(true))
	o := take("subject_strategy", "value.subject.name.strategy", "key.subject.name.strategy")
	strategies := map[string]string{"TopicNameStrategy": "topic", "RecordNameStrategy": "record", "TopicRecordNameStrategy": "topic_record"}
	if registry.set("subject_strategy", strategies[simpleName(o.or("TopicNameStrategy"))]); !registry.has("subject_strategy") {
		o.reject("custom strategies are not supported")
	}
	d.apply(rejectedUnless("false", "*converter.use.latest.version"), rejectedUnless("true", "*converter.connect.meta.data"))
	d.warn("Avro schemas get new versions, in which all value columns are optional, and Avro keys may move to other partitions; let consumers catch up before you switch")
}
