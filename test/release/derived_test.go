//go:build integration

package release

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeWithAnExpressionDefault crashes 1.0, which has published the default but removed the generated column.
func TestUpgradeWithAnExpressionDefault(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE users (id INT PRIMARY KEY, email VARCHAR(20), lc VARCHAR(20) AS (LOWER(email)), login VARCHAR(20) DEFAULT (LOWER(email)))")
	w.configure(kafkaDestination)
	const rule = "{ table: $DB.users, exclude: [email] }"
	w.edit("name: kafka,", "name: kafka, columns: ["+rule+"],")
	p := w.start(checkout(t, release10).binary)
	w.sql("INSERT INTO users (id, email) VALUES (1, 'OLD')")
	w.catchUp(p)
	p.Kill()

	w.sql("INSERT INTO users (id, email) VALUES (2, 'NEW')")
	remove, _ := w.awaitUndecided(current)
	if want := w.expand(`{table: '$DB.users', exclude: ['login'], if_exists: true}`); remove != want {
		t.Fatalf("the stop offers %s, want %s", remove, want)
	}
	w.edit("exclude: [email] }", "exclude: [email] }, "+remove)
	w.mustRun(current, "run --once")
	messages := w.topic("$DB.users")
	if len(messages) != 2 {
		t.Fatalf("got %d messages, want 2", len(messages))
	}
	if value := string(messages[1].Value); strings.Contains(value, "login") {
		t.Errorf("the default is still published: %s", value)
	}
}
