//go:build integration

package consumers

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// chDB is ClickHouse's own embedded build. Later versions cannot read Kafka: 26.9 cannot create the
// table, and in 26.12 it never polls. Since 26.3, ClickHouse first waits for a server to finish its start.
var clickHousePython = []string{"chdb-core==26.1.0", "pandas==3.1.2", "pyarrow==27.0.0"}

// A clickHouse pauses by shutting down, and resumes in a new process with the same data.
type clickHouse struct {
	t         *testing.T
	directory string
	settings  string // the server's XML file, if any
	process   *program
	selects   map[string]string // by name
	inMySQL   map[string]string
}

func (c *clickHouse) String() string             { return "in ClickHouse" }
func (c *clickHouse) read() (results, error)     { return c.run(c.selects) }
func (c *clickHouse) queries() map[string]string { return c.inMySQL }

func (c *clickHouse) pause() {
	_, err := c.process.ask("stop")
	must(c.t, err)
}

func (c *clickHouse) resume() {
	c.process = startProgram(c.t, testenv.Python(c.t, c.t.Context(), clickHousePython, "testdata/embedded_clickhouse.py", c.directory, c.settings))
}

func (c *clickHouse) run(statements map[string]string) (results, error) {
	line, err := json.Marshal(statements)
	must(c.t, err)
	answer, err := c.process.ask(string(line))
	if failure := answer["error"]; failure != nil {
		return nil, fmt.Errorf("in ClickHouse: %v", failure)
	}
	return answer, err
}

// A generatedClickHouse runs the output of the recipe command.
type generatedClickHouse struct {
	*clickHouse
	m      *mirror
	tables map[string]sourceTable
	flags  []string
}

func clickHouseTarget(m *mirror) func(timing) consumer {
	return func(when timing) consumer {
		c := &generatedClickHouse{clickHouse: &clickHouse{t: m.t, directory: m.t.TempDir()}, m: m}
		if when != withoutSync {
			c.flags = []string{"--sync"}
		}
		_, warnings := m.runRecipe()
		xml := cmp.Or(regexp.MustCompile("<clickhouse>.*").FindString(warnings), "<clickhouse><kafka></kafka></clickhouse>")
		// By default, it takes five minutes to find the topic of a table that was empty.
		xml = strings.Replace(xml, "<kafka>", "<kafka><topic_metadata_refresh_interval_ms>10000</topic_metadata_refresh_interval_ms>", 1)
		c.settings = writeFile(m.t, "kafka.xml", xml)
		c.resume()
		c.update()
		return c
	}
}

func (c *generatedClickHouse) sources() map[string]sourceTable { return c.tables }

func (c *generatedClickHouse) update() { c.apply(c.flags...) }

// apply runs the recipe, and returns what ClickHouse prints.
func (c *generatedClickHouse) apply(flags ...string) string {
	script, _ := c.m.runRecipe(flags...)
	return c.applyScript(script)
}

func (c *generatedClickHouse) applyScript(script string) string {
	quote := func(name string) string { return quoteName(strings.ReplaceAll(name, `\`, `\\`)) }
	expressions := map[string]string{"binary": "hex(%s)", "varbinary": "hex(%s)", "blob": "hex(%s)", "timestamp": "toTimeZone(%s, 'UTC')"}
	c.tables = c.m.sourceTables()
	c.selects = map[string]string{}
	for name, source := range c.tables {
		c.selects[name] = "SELECT " + source.selection(quote, expressions) + " FROM " + quote(name) + " FINAL"
	}
	return c.query(script)
}
