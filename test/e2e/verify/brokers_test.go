//go:build integration

package verify

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestDeletesOnlyItsOwnKeys(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.start("snapshot", p.kafka("k", "sequenced", "codec: flat"), p.kafka("unproven", "at_least_once", ""),
		p.kafka("hashed", "sequenced", "columns: [{table: $DB.items, hash: [id], hash_secret: pepper}]"))
	other, err := kgo.NewClient(kgo.SeedBrokers(testenv.Kafka(t).Bootstrap...), kgo.DefaultProduceTopic(p.db+".k.items"), kgo.TransactionalID(p.db))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	produce := func(end kgo.TransactionEndTry, records ...*kgo.Record) {
		err := other.BeginTransaction()
		if err == nil {
			err = other.ProduceSync(t.Context(), records...).FirstErr()
		}
		if err == nil {
			err = other.EndTransaction(t.Context(), end)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	produce(kgo.TryAbort, kgo.KeyStringRecord(`{"id":2}`, `{"id":2,"qty":0}`), kgo.KeyStringRecord(`{"id":98}`, `{"id":98}`))
	produce(kgo.TryCommit, kgo.KeyStringRecord(`{"id":99}`, `{"id":99,"qty":1,"note":""}`), kgo.KeyStringRecord(`{"id":3}`, "garbage"),
		kgo.KeyStringRecord("unrelated", "message"), kgo.StringRecord("no key"))
	p.unlogged("DELETE FROM items WHERE id=1")
	p.expect(1, "--sink k", findings{"items": "format=1 no_row=1 other_producer=1"})
	p.expect(1, repairAll, findings{"items": "other_producer=1", "hashed/items": ""})
}

func TestRetentionIsNotLoss(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.start("snapshot", p.kafka("k", "sequenced", ""), p.pulsar("p", "", ""))
	kafka := testenv.Kafka(t).Admin()
	ends, err := kafka.ListEndOffsets(t.Context(), p.db+".k.items")
	if err != nil {
		t.Fatal(err)
	}
	if deleted, err := kafka.DeleteRecords(t.Context(), ends.Offsets()); err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted)
	}
	p.child.Stop()
	testenv.Pulsar(t).Admin(http.MethodDelete, "persistent://public/default/"+p.db+".p.items?force=true", "")
	p.start("snapshot", p.kafka("k", "sequenced", ""), p.pulsar("p", "", ""))
	p.exec("UPDATE items SET qty=0 WHERE id <= 5")
	p.expect(0, "", findings{"items": "retention=25"})
	p.unlogged("UPDATE items SET qty=1 WHERE id=5")
	p.expect(1, "", findings{"items": "values=1 retention=25"})
	p.expect(0, repairAll, findings{"items": "retention=25"})
	p.expect(0, "--strict "+repairAll, nil)
}

func TestCompactedPulsarTopic(t *testing.T) {
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), items...)
	p.exec("INSERT INTO items SELECT id+30*n, qty, note FROM items, " + numbers(150)) // batches larger than a flow window
	p.start("snapshot", p.pulsar("p", "batching: true, compression: none", "codec: flat"))
	p.exec("UPDATE items SET qty=0 WHERE id <= 5", "DELETE FROM items WHERE id IN (5, 6)")
	p.expect(0, "--strict", nil)
	p.compactPulsar("items")
	p.unlogged("UPDATE items SET qty=0 WHERE id=7", "DELETE FROM items WHERE id=8", "INSERT INTO items VALUES (9999, 0, '')")
	p.expect(1, "", findings{"items": "no_message=1 values=1 no_row=1"})
	p.expect(0, "--strict "+repairAll, nil)
}
