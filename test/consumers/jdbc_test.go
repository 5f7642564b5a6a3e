//go:build integration

package consumers

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var jdbcLibraries = []string{"org.apache.kafka:connect-runtime:4.4.0", "io.debezium:debezium-connector-jdbc:3.4.0.Final", "com.mysql:mysql-connector-j:26.10.0"}

// A jdbcSink is a connector. All connectors of a test share one worker.
type jdbcSink struct {
	t   *testing.T
	url string
}

// startWorker returns the URL under which a new worker has its connectors.
func startWorker(t *testing.T, kafka kafkaBroker, settings string) string {
	rest := process.FreeAddress(t)
	worker := writeFile(t, "worker.properties", settings+fmt.Sprintf(`
bootstrap.servers=%s
listeners=http://%s
offset.storage.file.filename=%s/offsets
offset.flush.interval.ms=3000
plugin.discovery=service_load
consumer.enable.metrics.push=false`, kafka.Bootstrap[0], rest, t.TempDir()))
	startProgram(t, testenv.Java(t, t.Context(), jdbcLibraries, "../compat/java/ConnectWorker.java", worker))
	return "http://" + rest + "/connectors/"
}

func (s jdbcSink) String() string { return "in Kafka Connect" }

func (s jdbcSink) pause() {
	s.put("/stop", "")
	process.Retry(s.t, patience, func() error {
		if status := s.status(); status.Connector.State != "STOPPED" || len(status.Tasks) > 0 {
			return fmt.Errorf("the connector has not stopped: %+v", status)
		}
		return nil
	})
}

// resume waits for the tasks. A standalone worker creates them in the background, and skips that
// if the connector is restarting at that moment.
func (s jdbcSink) resume() {
	s.put("/resume", "")
	process.Retry(s.t, patience, func() error {
		if status := s.status(); len(status.Tasks) == 0 {
			return fmt.Errorf("the connector has no task: %+v", status)
		}
		return nil
	})
}

func (s jdbcSink) failure() error {
	status := s.status()
	for _, part := range append(status.Tasks, status.Connector) {
		if part.State == "FAILED" {
			return errors.New(part.Trace)
		}
	}
	return nil
}

type connectState struct{ State, Trace string }

type connectStatus struct {
	Connector connectState
	Tasks     []connectState
}

func (s jdbcSink) status() (status connectStatus) {
	must(s.t, json.Unmarshal(s.request(http.MethodGet, "/status", ""), &status))
	return status
}

func (s jdbcSink) put(path, body string) { s.request(http.MethodPut, path, body) }

// request retries, because the worker and its connectors take time to start.
func (s jdbcSink) request(method, path, body string) (answer []byte) {
	client := &http.Client{Timeout: patience}
	process.Retry(s.t, patience, func() error {
		request, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
		must(s.t, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if answer, err = io.ReadAll(response.Body); err == nil && response.StatusCode >= http.StatusMultipleChoices {
			err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
		}
		return err
	})
	return answer
}

// A databaseCopy is a connector that runs the output of the recipe command.
type databaseCopy struct {
	jdbcSink
	database
	m *mirror
}

// otherConverters shows that a connector does not depend on those of its worker.
const otherConverters = `
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter`

func jdbcTarget(m *mirror) func(timing) consumer {
	startServer := startMySQL
	if m.target == "postgres" {
		startServer = startPostgres
	}
	newDatabase := startServer(m.t)
	connectors := startWorker(m.t, m.broker.(kafkaBroker), otherConverters)
	return func(when timing) consumer {
		c := &databaseCopy{jdbcSink{t: m.t, url: connectors + m.schema + "-" + string(when)}, newDatabase(), m}
		if when != withoutSync {
			c.m.syncDatabase(c)
		}
		c.put("/config", c.configuration())
		return c
	}
}

func (c *databaseCopy) read() (results, error)          { return c.rows(), c.failure() }
func (c *databaseCopy) queries() map[string]string      { return nil }
func (c *databaseCopy) sources() map[string]sourceTable { return c.m.sourceTables() }

func (c *databaseCopy) update() {
	c.m.syncDatabase(c)
	c.put("/config", c.configuration())
}

func (c *databaseCopy) configuration() string {
	text, _ := c.m.runRecipe()
	return c.placeholders().Replace(text)
}

// requireManualTypes compares the columns of the copy with the manual.
func (c *databaseCopy) requireManualTypes(cases []typeCase, table string) {
	for _, column := range cases {
		want := strings.ReplaceAll(column.typeIn(c.t, c.m.target), ", ", ",")
		if got := c.typeOf(table, column.column); got != want {
			c.t.Errorf("%s becomes %s, but the manual says %s", column.declaration, got, want)
		}
	}
}

// requireAnnouncedStops tries the values that stop the connector, and the remedies in their warnings.
func (c *databaseCopy) requireAnnouncedStops() {
	c.stopWith("wide", "1e30", "more than 38 digits")
	if report := c.m.syncDatabase(c); strings.Contains(report, "rebuild") {
		c.t.Errorf("--sync disagrees with the tables that the connector has created:\n%s", report)
	}
	c.request(http.MethodPost, "/tasks/0/restart", "")
	process.Retry(c.t, patience, c.failure)
	requireCopy(c.m, continuous, c)
	if c.m.target != "postgres" {
		return
	}
	c.stopWith("words", `'a\0b'`, "a zero byte")
	c.put("/config", strings.Replace(c.configuration(), "{", `{"field.exclude.list": "\"every_type\":words",`, 1))
	c.m.exec("UPDATE every_type SET words = NULL, i8 = 1 WHERE id = 106")
	process.Retry(c.t, patience, c.failure)
	requireCopy(c.m, continuous, c)
}

func (c *databaseCopy) stopWith(column, value, warning string) {
	c.m.exec(fmt.Sprintf("UPDATE every_type SET %s = %s WHERE id = 106", column, value))
	process.Retry(c.t, patience, func() error {
		if c.failure() == nil {
			return fmt.Errorf("%s has not stopped the connector", value)
		}
		return nil
	})
	c.t.Logf("every_type.%s: %s stops the connector; announced as: %s", column, value, c.m.requireWarning(warning, "every_type."+column))
}
