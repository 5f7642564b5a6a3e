package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"testing"
)

func TestAppendLong(t *testing.T) {
	for shift := range 64 {
		for _, n := range []int64{1 << shift, 1<<shift - 1, -1 << shift, 0x5a3c96e1b4d2f087 >> shift} {
			if got, want := AppendLong([]byte("x"), n), binary.AppendVarint([]byte("x"), n); !bytes.Equal(got, want) {
				t.Errorf("%d: got %x, want %x", n, got, want)
			}
		}
	}
}

func TestCloseWritesTheLength(t *testing.T) {
	for _, n := range []int{0, 63, 64, 8191, 8192, 1 << 20} {
		content := bytes.Repeat([]byte("abc"), n)[:n]
		if got := Close(append(Open([]byte("x")), content...), 1); !bytes.Equal(got, AppendBytes([]byte("x"), content)) {
			t.Errorf("wrong encoding of %d bytes", n)
		}
	}
}

func TestAdjustments(t *testing.T) {
	for name, want := range map[string][2]string{
		"a-b.c": {"a_b_c", "a_u002db_u002ec"}, "1a_2": {"_1a_2", "_u0031a_u005f2"}, "名😀": {"___", "_u540d_ud83d_ude00"},
	} {
		if got := [2]string{Underscore.Field(name), Unicode.Field(name)}; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// FuzzSchema checks that any names give a valid schema, and any data valid JSON or an error.
func FuzzSchema(f *testing.F) {
	f.Add("9.a-b..c", "1 é", []byte("\x00\x00\x00\x00\x01\x02\x02x"))
	f.Fuzz(func(t *testing.T, table, column string, message []byte) {
		record := &Type{Type: "struct", Name: table + ".Value", Fields: []*Type{{Type: "string", Optional: true, Field: Underscore.Field(column + "x")}}}
		d, err := NewDecoder(record.Definition())
		if err != nil {
			t.Fatal(err)
		}
		_, data, _ := CutPrefix(message)
		if text, err := d.JSON(data); err == nil && !json.Valid(text) {
			t.Errorf("invalid JSON: %s", text)
		}
	})
}
