package migrate

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

const canalAddress = "canal.instance.master.address"

// RelatedFiles returns the paths of the files that Canal reads together with
// f: a server's instances, or an instance's server.
func RelatedFiles(f File) (paths []string) {
	dir := filepath.Dir(f.Name)
	switch filepath.Base(f.Name) {
	case "instance.properties":
		paths = []string{filepath.Join(dir, "..", "canal.properties")}
	case "canal.properties":
		var t translator
		parsed, _ := parseFile(f, "", true) // Translate reports the error
		t.use(parsed.optionFile)
		entries, _ := os.ReadDir(dir) // Translate reports that there is no instance
		scan, listed := t.peek("canal.auto.scan").boolean(false), t.peek("canal.destinations").list(",")
		for _, entry := range entries {
			if scan || slices.Contains(listed, entry.Name()) {
				paths = append(paths, filepath.Join(dir, entry.Name(), "instance.properties"))
			}
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := os.Stat(path)
		return err != nil && !os.IsPermission(err)
	})
}

// translateCanal makes a destination of each instance file. The other files configure the server.
func (t *translator) translateCanal(files []optionFile, overrides optionFile) error {
	if t.in.Offsets != nil {
		return errcode.CLIUsage.New("--offsets does not apply to Canal; use binlogmq cursor import-canal")
	}
	var server, instances []optionFile
	for _, f := range files {
		if f.has(canalAddress) || len(files) == 1 && overrides.has(canalAddress) {
			instances = append(instances, f)
		} else {
			server = append(server, f)
		}
	}
	if len(instances) == 0 {
		return errcode.New(canalAddress + " is missing").WithFix("also pass the instance.properties of each destination")
	}
	var names []string
	for _, instance := range instances {
		if !t.spend(0) {
			return errTooComplex
		}
		t.use(append(slices.Clone(server), instance, overrides)...)
		name := t.canalInstanceName(instance.name, len(instances))
		names = append(names, name)
		t.addDestination(name)
		if len(instances) > 1 {
			t.variablePrefix = strings.ToUpper(strings.ReplaceAll(illegalInName.ReplaceAllString(name, "_"), "-", "_")) + "_"
		}
		t.translateCanalInstance()
	}
	for _, name := range t.peek("canal.destinations").list(",") {
		if !slices.Contains(names, name) {
			t.warn("destination %s is left out; pass its instance.properties to include it", name)
		}
	}
	t.warn("Canal writes TIMESTAMP values in its JVM's time zone; set time_zone if that is not UTC")
	t.warn("run `binlogmq cursor import-canal` to resume where Canal stopped")
	return nil
}

// canalInstanceName returns the name of the instance's directory, unless the file was copied elsewhere.
func (t *translator) canalInstanceName(path string, instances int) string {
	listed := t.take("name", "canal.destinations").list(",")
	name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	if absolute, err := filepath.Abs(path); err == nil && name == "instance" {
		name = filepath.Base(filepath.Dir(absolute))
		if len(RelatedFiles(File{Name: path})) > 0 {
			return name
		}
	}
	if len(listed) == 1 && instances == 1 {
		return listed[0]
	}
	return name
}

func (t *translator) translateCanalInstance() {
	gtids := t.take("start, source.address", "canal.instance.gtidon").boolean(false)
	address := t.requiredSetting(t.takeRaw("source.address", canalAddress), t.variablePrefix+"MYSQL_ADDRESS", "db:3306")
	if standby := t.takeRaw("source.address", "canal.instance.standby.address"); !gtids {
		standby.resolve(Unsupported, "source failover requires GTIDs")
	} else if standby.value != "" {
		address += "," + t.setting(standby, t.variablePrefix+"MYSQL_STANDBY", "standby:3306")
	}
	t.setSource(address, "canal.instance.dbUsername", "canal.instance.dbPassword")
	const master = "canal.instance.master."
	t.setSourceTLS(t.take("source.tls", master+"sslMode"), master+"trustCertificateKeyStoreUrl", master+"clientCertificateKeyStoreUrl")
	t.destination.set("tables", anyCase(append(t.includeList(t.take("tables", "canal.instance.filter.regex"), 2),
		exclusions(t.patternList(t.take("tables", "canal.instance.filter.black.regex"), 2))...)))
	t.destination.set("start", t.canalStart(gtids))
	if o := t.takeRaw("meta.zookeeper", "canal.zkServers"); o.value != "" {
		t.root.child("meta").child("zookeeper").set("servers", t.setting(o, "ZOOKEEPER_SERVERS", "zookeeper:2181")).set("auth", false)
		t.warn("meta.zookeeper has auth: false, because Canal's znodes were open; every ZooKeeper client can read and change the state until you set auth to a user and password")
	}
	if mode := t.canalMode(); mode == "tcp" {
		t.translateCanalServer()
	} else {
		t.translateCanalProducer(mode)
	}
	t.apply(canalVerdicts...)
	t.finish("canal.mq.* canal.instance.filter.*")
}

func (t *translator) canalStart(gtids bool) string {
	take := func(name string) *option { return t.take("start", "canal.instance.master."+name) }
	file, offset, millis := take("journal.name").value, take("position").value, take("timestamp").number()
	switch {
	case gtids && take("gtid").value != "":
		return "gtid:" + take("gtid").value
	case file != "" && (offset != "" || millis <= 0):
		return file + ":" + cmp.Or(offset, "4")
	case millis > 0:
		return time.UnixMilli(millis).UTC().Format(time.RFC3339)
	}
	return "latest"
}

func (t *translator) canalMode() string {
	o := t.take("sinks, canal", "canal.serverMode")
	mode := t.sinkKind(o, "tcp", "kafka", "pulsarmq")
	if mode == "tcp" && o.value == "" && t.peek("canal.port").value == "" {
		// The shipped instance file has the topic "example" in every mode.
		if t.peek("canal.mq.dynamicTopic", "canal.mq.partitionHash", "canal.mq.topic").or("example") != "example" {
			mode = "kafka"
		}
		t.warn("assuming canal.serverMode=%s; pass canal.properties as a second file", mode)
	}
	return mode
}

// translateCanalServer maps the TCP mode, in which clients subscribe.
func (t *translator) translateCanalServer() {
	port := t.take("canal.listen", "canal.port").or("11111")
	host := t.take("canal.listen", "canal.ip").value
	server := t.root.child("canal").set("listen", host+":"+port).set("filter", "replace")
	if t.peek("canal.user").value != "" && t.peek("canal.passwd").value != "" {
		server.set("user", t.setting(t.takeRaw("canal.user", "canal.user"), "CANAL_USER", "canal")).
			set("password", t.secret(t.takeRaw("canal.password", "canal.passwd"), "CANAL_PASSWORD"))
	} else if !net.ParseIP(host).IsLoopback() {
		server.set("auth", false)
		t.warn("canal has auth: false, because Canal needed no login; whoever reaches the port can read all changes until you replace that with user and password")
	}
	if t.root.has("meta") && t.peek("canal.register.ip").value != "" {
		server.set("advertise", t.take("canal.advertise", "canal.register.ip").value+":"+port)
	}
	if t.take("canal.batch", "canal.instance.memory.batch.mode").choice("memsize", "itemsize") == "itemsize" {
		server.set("batch", "events")
	}
	t.translateCanalFields(t.destination)
	t.apply(unnecessary("canal.mq.* kafka.*", reasonUnused),
		rejectedUnless("false", "canal.instance.filter.dml.* canal.instance.filter.query.ddl canal.instance.filter.transaction.entry canal.instance.get.ddl.isolation"))
}

// translateCanalFields adds column rules to a destination or a sink. A table's
// include list disables its exclude list.
func (t *translator) translateCanalFields(parent *section) {
	seen := map[string]bool{}
	for _, list := range [][2]string{{"include", "field"}, {"exclude", "black.field"}} {
		o := t.take("columns."+list[0], "canal.instance.filter."+list[1])
		for _, entry := range o.list(",") {
			parts := splitAny(entry, ":")
			if len(parts) != 2 || !isLiteral(parts[0]) {
				o.reject("expected DATABASE.TABLE:COLUMN/COLUMN")
			} else if table := strings.ToLower(parts[0]); !seen[table] {
				seen[table] = true
				parent.add("columns").set("table", tablefilter.IgnoreCase(parts[0])).set(list[0], splitAny(parts[1], "/")).set("if_exists", true)
			}
		}
	}
}

var canalVerdicts = []verdict{
	unreadVolume,
	lingerVerdict,
	rejectedUnless("false", "canal.instance.filter.rows canal.instance.multi.stream.on *kafka.kerberos.enable"),
	rejected("canal.instance.master1.* canal.instance.master2.*", "a pipeline has one source; migrate each source separately"),

	dropped("canal.instance.filter.query.dcl canal.instance.filter.query.dml", "account statements and the SQL of row changes are never published"),
	droppedUnless("false", "canal.instance.filter.table.error canal.auto.reset.latest.pos.mode", "binlogmq stops instead of skipping; see on_table_error and on_lost_position"),
	dropped("canal.instance.rds.* canal.aliyun.*", "archived binlogs are not downloaded"),
	dropped("canal.metrics.* canal.admin.*", adviceMetrics),
	dropped("canal.auto.scan*", "apply changes with binlogmq reload"),

	unnecessary("canal.instance.enableDruid canal.instance.pwdPublicKey", "the password variable takes the clear text"),
	unnecessary("canal.instance.mysql.slaveId", reasonServerID),
	unnecessary("canal.instance.connectionCharset*", "each column is decoded with its own character set"),
	unnecessary("canal.instance.tsdb.* canal.file.* canal.zookeeper.*", reasonState),
	unnecessary("canal.instance.memory.* canal.instance.detecting.* canal.instance.network.* canal.instance.parser.* canal.instance.transaction* "+
		"canal.instance.fallback* canal.instance.get.* canal.mq.canal* canal.mq.*thread.size canal.mq.retries canal.mq.batchSize canal.mq.maxRequestSize "+
		"canal.mq.bufferMemory canal.mq.acks canal.mq.transaction canal.mq.timeout canal.mq.fetch.* canal.mq.properties.* kafka.*", reasonTuning),
	unnecessary("canal.id canal.conf.dir canal.withoutNetty canal.socketChannel canal.instance.global.* canal.instance.binlog.* "+
		"canal.instance.filter.druid.ddl canal.instance.defaultDatabaseName canal.manager.*", "specific to Canal's runtime"),
	unnecessary("canal.ip canal.port canal.register.ip canal.user canal.passwd canal.instance.master.* canal.instance.standby.* "+
		"canal.instance.filter.transaction.entry canal.mq.partition* canal.mq.dynamicTopicPartitionNum canal.mq.database.hash canal.mq.accessChannel "+
		"canal.mq.enable* canal.mq.producerGroup canal.mq.namespace canal.mq.vhost canal.mq.exchange canal.mq.username canal.mq.password "+
		"canal.mq.aliyunuid canal.mq.kafka.kerberos.* rocketmq.* rabbitmq.* pulsarmq.*", reasonUnused),
}
