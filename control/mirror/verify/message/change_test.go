package message

import (
	"strings"
	"testing"
)

func TestUpdateShowsItsTimeAndColumns(t *testing.T) {
	for envelope, text := range map[Envelope]string{
		CanalJSON: `{"data":[{"id":"1","a":"2"}],"es":5000,"old":[{"a":null}],"ts":9000,"type":"UPDATE"}`,
		Maxwell:   `{"type":"update","ts":5,"data":{"id":1},"old":{"a":1}}`, // without NULLs
		Debezium:  `{"before":{"id":1,"a":1},"after":{"id":1,"a":2},"source":{"ts_ms":5000},"op":"u","ts_ms":9000}`,
	} {
		d := Decoder{Envelope: envelope}
		value, err := d.Value([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if changed, at := strings.Join(value.Changed(), ","), d.CommitTime().UnixMilli(); changed != "a" || at != 5000 {
			t.Errorf("%s: changed %q at %d", text, changed, at)
		}
	}
}
