//go:build integration

package operations

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// shortFile is a pipeline whose file has no names. Its sink prints the table t.
type shortFile struct {
	shell
	db       *testenv.Server
	database string
}

func newShortFile(t *testing.T) shortFile {
	db := testenv.MySQL(t, "mysql")
	f := shortFile{shell{t, t.TempDir(), db.ReplPassword}, db, db.Database()}
	db.Exec("CREATE TABLE " + f.database + ".t (id INT PRIMARY KEY, status ENUM('draft', 'sent'))")
	f.insert("(1, 'draft'), (2, 'sent')")
	return f
}

func (f shortFile) insert(values string) {
	f.db.Exec("INSERT INTO " + f.database + ".t VALUES " + values)
}

// text ends inside the sink.
func (f shortFile) text() string {
	return fmt.Sprintf(`destinations:
  - source: mysql://%s:${MYSQL_PWD}@%s/%s
    start: snapshot
    sinks:
      - file: {path: "-"}
        codec: flat
`, f.db.ReplUser, f.db.Addr, f.database)
}

// named adds the names to text.
func (f shortFile) named(text string) string {
	return strings.NewReplacer("- source:", "- name: main\n    source:", "- file:", "- name: out\n        file:").Replace(text)
}

func TestProcessWithAListenerOutlastsAFailure(t *testing.T) {
	t.Parallel()
	f, address := newShortFile(t), process.FreeAddress(t)
	text := f.named(f.text()) + "        columns: [{table: '*.t', exclude: [misspelled]}]\n"
	f.write("config.yaml", text)
	f.expect(1, "misspelled", "run")

	text += fmt.Sprintf("admin: {listen: %q, token: %s}\n", address, process.Token)
	f.write("config.yaml", text+"on_failure: exit\n")
	f.expect(1, "misspelled", "run")

	f.write("config.yaml", text)
	f.expect(1, "misspelled", "run", "--once")
	p := process.StartFile(t, filepath.Join(f.dir, "config.yaml"), address, process.Options{Dir: f.dir, Env: []string{"MYSQL_PWD=" + f.password}})
	p.Await("the stop", patience, func(r *admin.Report) bool { return !r.Healthy() && strings.Contains(p.Log(), "misspelled") })
	f.write("config.yaml", strings.Replace(text, "misspelled", "status", 1))
	f.expect(0, "", "reload")
	process.Eventually(t, "the rows", patience, func() bool { return strings.Contains(p.Log(), `{"id":2}`) })
}

func TestPrintedNamesKeepTheCursorOfALoneEntry(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	f := newShortFile(t)
	text := f.text()
	f.write("config.yaml", text)
	f.expect(0, `"id":2`, "run", "--once")

	additions := []struct{ entry, lone, indent string }{
		{"      - {name: second, file: {path: second.jsonl}}\n", "file: {path: \"-\"}", "        "},
		{fmt.Sprintf("  - {name: other, source: 'mysql://%s:${MYSQL_PWD}@%s/%s', sinks: [{file: {path: other.jsonl}}]}\n", f.db.ReplUser, f.db.Addr, f.database), "source: mysql", "    "},
	}
	for i, added := range additions {
		f.insert(fmt.Sprintf("(%d, 'sent')", 3+i))
		text += added.entry
		f.write("config.yaml", text)
		_, advice, _ := strings.Cut(f.expect(2, "keeps its position", "run", "--once"), "keeps its position")
		name := regexp.MustCompile(`name: [\w-]+`).FindString(advice)
		text = strings.Replace(text, added.lone, name+"\n"+added.indent+added.lone, 1)
		f.write("config.yaml", text)
		lacks(t, "the output", f.expect(0, fmt.Sprintf(`"id":%d`, 3+i), "run", "--once"), `"id":2`)
	}
}

func TestSeparatorDoesNotCutOffRules(t *testing.T) {
	t.Parallel()
	f := newShortFile(t)
	const rules = "\n# private\n        columns: [{table: '*.t', exclude: [status]}]\n"
	text := "---\n" + f.named(f.text())
	for _, rest := range []string{"", "log: {level: info}\n"} { // with rest, the second document is invalid
		f.write("config.yaml", text+"---\n"+rules+rest)
		holds(t, "the refusal", f.expect(2, "CONFIG_SYNTAX", "run", "--once"), "line 10:", "remove that line")
	}
	f.write("config.yaml", text+rules+"---\nlog: {level: debug}\n")
	holds(t, "the output", f.expect(0, `{"id":2}`, "run", "--once"), "additional YAML document is ignored")
}

func TestFilterWithAnotherLetterCasePublishesNothing(t *testing.T) {
	t.Parallel()
	f := newShortFile(t)
	text := f.named(f.text()) + `        filters: [{table: "*.t", where: "status != 'Draft'"}]`
	f.write("config.yaml", text)
	lacks(t, "the output", f.expect(1, "write 'draft'", "run", "--once"), `"id":1`)
	f.expect(1, "write 'draft'", "check")

	f.write("config.yaml", strings.Replace(text, "Draft", "draft", 1))
	lacks(t, "the output", f.expect(0, `"id":2`, "run", "--once"), `"id":1`)
}
