//go:build bench

package peers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

const (
	// Maxwell 1.45 needed more CPU time for the backlog, so the older release is the harder peer.
	maxwellVersion  = "1.22.6"
	debeziumVersion = "3.6.1.Final"
	canalVersion    = "1.1.7"

	// Maxwell's binlog client cannot log in to MySQL 8.4, so its successor replaces it.
	oldBinlogClient = "/com/github/shyiko/"
	maxwellJars     = "io.debezium:mysql-binlog-connector-java:0.41.0,com.zendesk:maxwell:" + maxwellVersion
	debeziumJars    = "io.debezium:debezium-embedded:" + debeziumVersion + ",io.debezium:debezium-connector-mysql:" + debeziumVersion

	// Canal is the peer for Pulsar. Maxwell cannot write to it, and Debezium needs more CPU time
	// only to read the binlog than Canal needs to publish it to Kafka.
	canalJars = "com.alibaba.otter:canal.server:" + canalVersion +
		",com.alibaba.otter:canal.instance.manager:" + canalVersion +
		",com.alibaba.otter:connector.pulsarmq:" + canalVersion
)

// producerProperties tune the peers' Kafka producers for throughput.
const producerProperties = `
kafka.bootstrap.servers=$BROKER
kafka.acks=all
kafka.linger.ms=5
kafka.batch.size=262144
kafka.buffer.memory=67108864
kafka.max.request.size=16777216
kafka.compression.type=` + compression

const maxwellProperties = `
host=$HOST
port=$PORT
user=maxwell
password=maxwell
jdbc_options=useSSL=false&allowPublicKeyRetrieval=true
filter=exclude: *.*, include: bench.*
producer=kafka
producer_partition_by=primary_key
ignore_producer_error=false
kafka_topic=$TOPIC
kafka_partition_hash=murmur3
schema_database=$TOPIC
`

const debeziumProperties = `
name=peer
topic.prefix=peer
connector.class=io.debezium.connector.mysql.MySqlConnector
database.hostname=$HOST
database.port=$PORT
database.user=repl
database.password=repl
database.server.id=5711
database.include.list=bench
include.schema.changes=false
tombstones.on.delete=false
snapshot.locking.mode=none
offset.storage=org.apache.kafka.connect.storage.FileOffsetBackingStore
offset.storage.file.filename=./offsets.dat
offset.flush.interval.ms=1000
schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory
schema.history.internal.file.filename=./history.dat
schema.history.internal.store.only.captured.databases.ddl=true
converter.schemas.enable=false
key.converter.schemas.enable=false
value.converter.schemas.enable=false
max.batch.size=8192
max.queue.size=32768
poll.interval.ms=5
`

const canalProperties = `
host=$HOST
port=$PORT
topic=$TOPIC
pulsarmq.serverUrl=%s
counter=%s
position={"journalName":%q,"position":%s}
canal.mq.flatMessage=true
canal.mq.canalBatchSize=1000
canal.mq.canalGetTimeout=10
`

// writeProperties fills in a template and returns the file's path.
func writeProperties(t *testing.T, j *rig.Job, template string) string {
	host, port, _ := strings.Cut(j.Source.Addr, ":")
	if j.Kafka != nil {
		template += strings.ReplaceAll(producerProperties, "$BROKER", j.Kafka.Plain)
	}
	text := strings.NewReplacer("$HOST", host, "$PORT", port, "$TOPIC", j.Topics[0]).Replace(template)
	path := filepath.Join(t.TempDir(), "peer.properties")
	rig.Check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// classpaths holds the class path of each compiled source file.
var classpaths = map[string]string{}

// java returns the command for a JVM that has the jars and one of our source files.
func java(t *testing.T, jars, source string, args ...string) []string {
	if classpaths[source] == "" {
		libraries, classes := rig.Output(t, "testenv/java.sh", "classpath", jars), filepath.Join(rig.Out, "classes")
		libraries = strings.Join(slices.DeleteFunc(strings.Split(libraries, ":"), func(jar string) bool { return strings.Contains(jar, oldBinlogClient) }), ":")
		rig.Output(t, "javac", "-proc:none", "-cp", libraries, "-d", classes, "test/bench/peers/java/"+source)
		classpaths[source] = classes + ":" + libraries
	}
	return append([]string{"java", "-Xmx2g", "-cp", classpaths[source]}, args...)
}

func maxwell(t *testing.T, j *rig.Job) []string {
	db := j.Source.Connect(t)
	db.Exec("SET sql_log_bin = 0")
	db.Exec("CREATE USER IF NOT EXISTS maxwell@'127.0.0.1' IDENTIFIED BY 'maxwell'")
	db.Exec("GRANT ALL ON *.* TO maxwell@'127.0.0.1'")
	return java(t, maxwellJars, "ScriptObjectMirror.java", "com.zendesk.maxwell.Maxwell",
		"--config="+writeProperties(t, j, maxwellProperties), fmt.Sprintf("--init_position=%s:%s:0", j.Source.Start.File, j.Source.Start.Offset))
}

func debezium(t *testing.T, j *rig.Job) []string {
	argv := java(t, debeziumJars, "DebeziumPeer.java", "DebeziumPeer")
	if j.Snapshot {
		return append(argv, writeProperties(t, j, debeziumProperties+"snapshot.mode=initial"), j.Topics[0])
	}
	at := j.Source.Start
	return append(argv, writeProperties(t, j, debeziumProperties+"snapshot.mode=recovery"), j.Topics[0],
		fmt.Sprintf(`{"ts_sec":1700000000,"file":%q,"pos":%s,"gtids":%q}`, at.File, at.Offset, at.GTIDs))
}

func canal(t *testing.T, j *rig.Job) []string {
	j.Counter = filepath.Join(t.TempDir(), "rows")
	rig.Check(t, os.WriteFile(j.Counter, nil, 0o600))
	properties := fmt.Sprintf(canalProperties, j.Pulsar.URL(), j.Counter, j.Source.Start.File, j.Source.Start.Offset)
	// Without these options, Pulsar's client falls back to slower buffers and checksums.
	return java(t, canalJars, "CanalPeer.java",
		"--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/java.util.zip=ALL-UNNAMED", "--add-opens=java.base/sun.net=ALL-UNNAMED",
		"CanalPeer", writeProperties(t, j, properties))
}

// selectAll times the mysql client reading the table. Like binlogmq, it uses TLS by default.
func selectAll(t *testing.T, s rig.Source) rig.Result {
	host, port, _ := strings.Cut(s.Addr, ":")
	cmd := exec.Command(filepath.Join(rig.Output(t, "testenv/mysql.sh", "bin", rig.WithGTIDs), "mysql"),
		"--no-defaults", "--default-character-set=utf8mb4", "-uroot", "-h"+host, "-P"+port, "--quick", "-e", "SELECT * FROM bench.orders")
	cmd.Stderr = os.Stderr
	begin := time.Now()
	rig.Check(t, cmd.Run())
	seconds := time.Since(begin).Seconds()
	return rig.Result{rig.Elapsed: seconds, rig.Rate: float64(s.Rows) / seconds}
}
