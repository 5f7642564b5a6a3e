package migrate

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var update = flag.Bool("update", false, "rewrite the golden files")

var samples = []string{"testdata/connector.json", "testdata/maxwell.properties", "testdata/canal/canal.properties",
	"testdata/strimzi.yaml", "testdata/compose-maxwell.yaml", "testdata/confluent-cloud.json",
	"testdata/compose-canal.yaml", "testdata/compose-debezium.yaml", "testdata/start-maxwell.sh"}

// The smallest valid files.
const (
	connectorBase = "connector.class=MySqlConnector\ndatabase.hostname=db\ndatabase.user=u\ntopic.prefix=app\n"
	maxwellBase   = "host=db\nuser=u\nproducer=kafka\n"
	canalBase     = "canal.instance.master.address=db\ncanal.instance.dbUsername=u\n"
)

func load(t testing.TB, path string) File {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return File{path, data}
}

// describe returns everything that a user would see.
func describe(t *testing.T, in Input, texts ...string) string {
	t.Helper()
	for i, text := range texts {
		in.Files = append(in.Files, File{"input" + strings.Repeat("+", i), []byte(text)})
	}
	result, err := Translate(in)
	requireExplicit(t, result)
	text := string(result.Config) + "\n"
	for _, f := range result.Findings {
		text += fmt.Sprintf("%s %s: %s\n", f.Status, f.Option, f.Detail)
	}
	for _, v := range result.Variables {
		text += v.Name + ": " + v.Purpose + "\n"
	}
	text += strings.Join(append(result.Warnings, fmt.Sprintln("error:", err)), "\n")
	if strings.Contains(text, "s3cr3t") {
		t.Errorf("a secret is shown:\n%s", text)
	}
	return text
}

// requireExplicit fails if a start could refuse the result, whatever the account's grants are.
func requireExplicit(t *testing.T, result Result) {
	t.Helper()
	if result.Config == nil {
		return
	}
	cfg, err := config.Parse(result.Config, (&translator{result: result}).exampleValue)
	if err != nil {
		t.Fatalf("%v in:\n%s", err, result.Config)
	}
	for i := range cfg.Destinations {
		if factory.OmitsTables(cfg, &cfg.Destinations[i]) {
			t.Errorf("a destination includes all tables by omission:\n%s", result.Config)
		}
	}
}

// expect looks for the parts of want, ignoring the layout. Only a part in brackets allows an error.
func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasPrefix(want, "[") {
		want += " ... error: <nil>"
	}
	for part := range strings.SplitSeq(want, " ... ") {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), part) {
			t.Errorf("missing %q in:\n%s", part, got)
			return
		}
	}
}

// reject looks for text that must be absent.
func reject(t *testing.T, got, unwanted string) {
	t.Helper()
	if strings.Contains(got, unwanted) {
		t.Errorf("unexpected %q in:\n%s", unwanted, got)
	}
}

func TestSamples(t *testing.T) {
	for _, path := range samples {
		in := Input{Files: []File{load(t, path)}}
		for _, related := range RelatedFiles(in.Files[0]) {
			in.Files = append(in.Files, load(t, related))
		}
		got := describe(t, in)
		if *update {
			if err := os.WriteFile(path+".golden", []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got != string(load(t, path+".golden").Data) {
			t.Errorf("%s differs from its golden file:\n%s", path, got)
		}
	}
}

const (
	unwrapBase = connectorBase + "transforms=t\ntransforms.t.type=io.debezium.transforms.ExtractNewRecordState\n"
	outboxBase = connectorBase + "transforms=t\ntransforms.t.type=io.debezium.transforms.outbox.EventRouter\n"
	routerBase = connectorBase + "transforms=a,b\ntransforms.a.type=org.apache.kafka.connect.transforms.RegexRouter\n" +
		"transforms.b.type=org.apache.kafka.connect.transforms.RegexRouter\ntransforms.a.regex=app.shop.(.*)\ntransforms.a.replacement=s.$1\ntransforms.b.replacement=b.$1\n"
	booleanBase = connectorBase + "converters=b\nb.type=io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter\n"
	avroOption  = "value.converter=io.confluent.connect.avro.AvroConverter\n"
	saslBase    = connectorBase + "security.protocol=SASL_SSL\n"
)

func TestMappedOptions(t *testing.T) {
	for _, c := range [][2]string{
		{connectorBase, "start: snapshot ... brokers: ${KAFKA_BROKERS} ... ddl_topic: app tombstones: true"},
		{connectorBase + "database.whitelist=a,b\ntable.whitelist=.*.t,c.u", "tables: ['(?i)a.t', '(?i)b.t']"},
		{connectorBase + "database.blacklist=a\ntable.blacklist=b.t", "['*.*', '!(?i)a.*', '!(?i)b.t']"},
		{connectorBase + "database.password=${env:DB_PASS:s3cr3t}\ndatabase.hostname=${file:/f:host}", "${MYSQL_HOST}:3306 ... password: ${DB_PASS}"},
		{connectorBase + "database.hostname=::1\ndatabase.user=a$$b", "[::1]:3306 ... user: a$$$$b"},
		{connectorBase + "column.exclude.list=.*.password", "exclude: [password, '*password']"},
		{connectorBase + "column.mask.with.3.chars=shop.t_.*.pin", "table: (?i)shop.t_* mask: [pin, '*pin']"},
		{connectorBase + "database.ssl.mode=disabled", "tls: false"},
		{connectorBase + "database.useSSL=false", "tls: false"},
		{connectorBase + "database.ssl.mode=preferred", "user: u tables: ... mapped database.ssl.mode"},
		{connectorBase + "database.ssl.keystore=k.jks", "insecure_skip_verify: true cert: ${MYSQL_TLS_CERT}"},
		{maxwellBase + "ssl=DISABLED", "tls: false"},
		{maxwellBase + "jdbc_options=useSSL=false", "tls: false"},
		{maxwellBase + "jdbc_options=useSSL=false&sslMode=REQUIRED", "insecure_skip_verify: true"},
		{canalBase + "canal.instance.master.sslMode=DISABLED", "tls: false"},
		{connectorBase + "snapshot.mode=when_needed", "on_lost_position: snapshot"},
		{connectorBase + "skip.messages.without.change=true", "skip_unchanged: true"},
		{connectorBase + "time.precision.mode=isostring", "time.precision.mode: isostring"},
		{connectorBase + "time.precision.mode=microseconds", "time.precision.mode: microseconds"},
		{connectorBase + "producer.override.linger.ms=50", "the pipeline's linger"},
		{maxwellBase + "kafka.linger.ms=50", "the pipeline's linger"},
		{canalBase + "canal.serverMode=kafka\ncanal.mq.lingerMs=50", "the pipeline's linger"},
		{maxwellBase + "producer_partition_by=column\nproducer_partition_columns=ID", "differs in letter case"},
		{connectorBase + "include.query=true", "include.query: true ... at 4096 characters"},
		{maxwellBase + "output_row_query=true", "output_row_query: true ... at 4096 characters"},
		{maxwellBase + "output_row_query=true\nrow_query_max_length=100", "output_row_query: true row_query_max_length: 100"},
		{maxwellBase + "output_row_query=true\nrow_query_max_length=0", "row_query_max_length: 0"},
		{booleanBase, "booleans: true ... stays a number in keys"},
		{booleanBase + avroOption + "b.length.checker=true\nb.selector=.*", "codec: avro ... booleans: true"},
		{booleanBase + "b.type=io.debezium.connector.mysql.converters.TinyIntOneToBooleanConverter\ndatabase.include.list=a\nb.selector=a[.].*", "booleans: true"},
		{connectorBase + "_transforms.t.delete.handling.mode=none\nvalue.converter.delegate.converter.type=Json", "unnecessary _transforms ... unnecessary value.converter.delegate"},
		{connectorBase + "skipped.operations=u", "skip: [update] ... skipped.operations: none"},
		{connectorBase + "comment_time.precision.mode=x\ninclude.delete=true\ninclude.schema.comments=true", "compatibility: debezium ... unnecessary comment_time"},
		{unwrapBase + "snapshot.mode=no_data\ntransforms.t.type=io.debezium.connector.mysql.transforms.ReadToInsertEvent", "start: latest ... have op r, not c"},
		{connectorBase + "retention.ms=1\ninclude.query=FALSE", "unsupported retention.ms ... unnecessary include.query"},
		{connectorBase + avroOption + "value.converter.schema.registry.url=http://u:s3cr3t@r:8081", "codec: avro ... url: http://r:8081 user: ${REGISTRY_USER}"},
		{connectorBase + "debezium.sink.type=pulsar\ndebezium.format.schemas.enable=false", "persistent://public/default/app.{schema} ... schemas.enable: false"},
		{saslBase + "sasl.mechanism=AWS_MSK_IAM", "oauthbearer aws_iam: {}"},
		{saslBase + "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=M required clientId='c' clientSecret='s3cr3t' extension_pool='p';", "client_id: c ... pool: p"},
		{unwrapBase, "mode: tombstone ... tombstones: false ... assuming Debezium 3.2"},
		{unwrapBase + "topic.prefix=\ndatabase.server.name=old", "schema.name.adjustment.mode: avro ... mode: drop ... tombstones: false"},
		{unwrapBase + "transforms.t.drop.tombstones=false\ntransforms.t.add.fields.prefix=", `mode: drop add.fields.prefix: "" ... tombstones: true`},
		{outboxBase + "transforms.t.route.topic.replacement=$${routedByValue}.events", "topic: $1.events key_format: json_schema"},
		{routerBase + "transforms.b.regex=app.crm.(.*)", "topic_regex: app.shop.(.*) ... topic_regex: app.crm.(.*)"},
		{routerBase + "transforms.b.regex=(.*)\ntable.include.list=shop.t", "table: shop.t topic: b.s.t ... ddl_topic: b.app"},
		{maxwellBase, "['*.*', '!maxwell.*'] ... topic: maxwell ... by: database hash: maxwell"},
		{maxwellBase + "filter=exclude:a.b, include:a.*, exclude:a.c", "tables: ['*.*', a.*, '!a.c', '!maxwell.*'] ... !a.b is left out"},
		{maxwellBase + "filter=exclude:*.*, include:a.*, exclude:a.b, include:a.b", "tables: [a.*, a.b]"},
		{maxwellBase + "filter=exclude:a.b", "tables: ['*.*', '!a.b', '!maxwell.*']"},
		{canalBase + "canal.instance.filter.regex=\ncanal.instance.filter.black.regex=a[.]b", "tables: ['*.*', '!(?i)a.b']"},
		{maxwellBase + "producer=\ninit_position=bin.000002:120:0", "start: bin.000002:120 ... values_only: true"},
		{maxwellBase + "filter=\"exclude:*.*, exclude:a.b, include:/sh/.t\"", "tables: ['*sh*.t']"},
		{maxwellBase + "filter=exclude:*.*, include:/(?i)^shop$/.*, include:a./(?i)^t$/, exclude:a./(?i)^u$/", "['(?i)shop.*', a.t, '!(?i)a.u'] ... only one name of a.t"},
		{connectorBase + "message.key.columns=a.t:id\nsnapshot.include.collection.list=a.t", "tables: ['(?i)a.t'] ... table: (?i)a.t columns: [id]"},
		{outboxBase + "table.include.list=a.outbox", "outbox: - table: (?i)a.outbox"},
		{maxwellBase + "include_dbs=a\nexclude_tables=t\nreplication_host=replica", "replica:3306 ... [a.*, '!*.t']"},
		{canalBase + "canal.user=c\ncanal.passwd=s3cr3t\ncanal.zkServers=zk:2181", ":11111 ... password: ${CANAL_PASSWORD} ... servers: zk:2181 ... token: ${BINLOGMQ_ADMIN_TOKEN}"},
		{canalBase + "canal.serverMode=pulsarMQ\ncanal.mq.topic=t\ncanal.mq.partitionsNum=3\ncanal.mq.partitionHash=.*\\\\..*:$pk$", "admin_url: ${PULSAR_ADMIN_URL} ... partitions: 3"},
		{canalBase + "canal.serverMode=pulsarMQ\ncanal.mq.topic=t\ncanal.mq.flatMessage=false", "canal-protobuf ... persistent://public/default/t ... partition: 0"},
	} {
		expect(t, describe(t, Input{}, c[0]), c[1])
	}
}

// The last option of each file would change messages.
func TestUnsupportedOptions(t *testing.T) {
	for _, text := range []string{
		connectorBase + "column.exclude.list=shop.t.pin\ninclude.query=true",
		connectorBase + "skipped.operations=d\ninclude.query=true",
		maxwellBase + "exclude_columns=pin\noutput_row_query=true",
		connectorBase + "time.precision.mode=nanoseconds",
		connectorBase + "column.future.option=1",
		connectorBase + "converters=boolean",
		connectorBase + "snapshot.mode=initial_only",
		booleanBase + "b.selector=shop.t.active",
		booleanBase + "b.length.checker=false",
		booleanBase + "converters=b,time\ntime.type=com.example.TimeConverter",
		connectorBase + "producer.override.partitioner.class=Custom",
		connectorBase + "table.include.list=users",
		connectorBase + "table.include.list=${TABLES}",
		connectorBase + "table.include.list=shop.t[0-9]+",
		connectorBase + "column.exclude.list=shop.t.(?!id).*",
		connectorBase + "column.include.list=shop.t.id",
		connectorBase + "database.include.list=a\ntable.include.list=b.t",
		connectorBase + "value.converter=org.apache.kafka.connect.storage.StringConverter",
		unwrapBase + "transforms.t.type=com.example.ExtractNewRecordState",
		unwrapBase + "transforms.t.route.by.field=kind",
		outboxBase + avroOption,
		routerBase + "transforms.b.regex=(.*)\ntransforms.b.type=org.apache.kafka.connect.transforms.RegexRouter",
		maxwellBase + "producer_partition_by=random",
		maxwellBase + "kafka_topic=%{type}",
		maxwellBase + "filter=exclude: *.*",
		maxwellBase + "filter=exclude: a.b.c = 1",
		maxwellBase + "port=3306.0",
		maxwellBase + "encrypt=data",
		canalBase + "canal.serverMode=rocketMQ",
	} {
		lines := splitAny(text, "\n")
		key, _, _ := strings.Cut(lines[len(lines)-1], "=")
		expect(t, describe(t, Input{}, text), "[MIGRATE_UNSUPPORTED] cannot migrate "+key+";")
		expect(t, describe(t, Input{Ignore: []string{key}}, text), "ignored "+key)
	}
}

func TestFlags(t *testing.T) {
	expect(t, describe(t, Input{Widen: true}, connectorBase+"table.include.list=shop.t[0-9]+"), "shop.t?* ... match more names")
	expect(t, describe(t, Input{Set: []string{"topic.prefix=new"}, Brokers: "k:1"}, connectorBase), "brokers: k:1 topic: new.")
	expect(t, describe(t, Input{DebeziumVersion: "2.7.4.Final"}, unwrapBase), "mode: drop")
	expect(t, describe(t, Input{DebeziumVersion: "3.6"}, unwrapBase+"transforms.t.delete.handling.mode=rewrite"), "mode: tombstone")
}

func TestKafkaFlagReplacesAnyBroker(t *testing.T) {
	for _, text := range []string{maxwellBase + "producer=redis", connectorBase + "debezium.sink.type=rabbitmq", canalBase + "canal.serverMode=rocketMQ"} {
		expect(t, describe(t, Input{}, text), "[MIGRATE_UNSUPPORTED] ... pass --kafka ... fix: replace each with --set OPTION=VALUE")
		expect(t, describe(t, Input{Brokers: "k:1"}, text), "brokers: k:1")
	}
}

func TestInvalidResultNamesNoLine(t *testing.T) {
	got := describe(t, Input{}, routerBase+"transforms=a\ntransforms.a.regex=.*\ntransforms.a.replacement=all\nprovide.transaction.metadata=true")
	expect(t, got, `[MIGRATE_UNSUPPORTED] ... transactions.topic: "all" is already used`)
	reject(t, got, "line ")
}

func TestWorkerConverters(t *testing.T) {
	const class = ".converter=org.apache.kafka.connect.json.JsonConverter\n"
	worker := "bootstrap.servers=k:1\nkey" + class + "value" + class + "key.converter.schemas.enable=false\nvalue.converter.schemas.enable=false"
	connector := connectorBase + "value" + class + "key.converter.schemas.enable=true"
	expect(t, describe(t, Input{}, connector, worker), "brokers: k:1 ... schemas.enable: true key.schemas.enable: false")
}

func FuzzTranslate(f *testing.F) {
	for _, path := range append(samples, "testdata/canal/shop/instance.properties", "testdata/compose-connect.yaml", "testdata/pulsar-source.yaml") {
		f.Add(load(f, path).Data, "")
	}
	f.Add([]byte(outboxBase), `{"file":"bin.000001","pos":4}`)
	f.Add([]byte(routerBase), "")
	f.Add([]byte(maxwellBase), "binlog_file,binlog_position\nbin.000001,4")
	f.Fuzz(func(t *testing.T, data []byte, offsets string) {
		in := Input{Files: []File{{"input", data}}}
		if offsets != "" {
			in.Offsets = &File{"offsets", []byte(offsets)}
		}
		result, err := Translate(in)
		requireExplicit(t, result)
		if (errcode.Of(err) == "") != (result.Config != nil) {
			t.Errorf("configuration %q with the error %v", result.Config, err)
		}
		for _, finding := range result.Findings {
			if finding.Status == "" {
				t.Errorf("%q is not reported", finding.Option)
			}
		}
	})
}
