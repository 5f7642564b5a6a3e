package message

import (
	"fmt"
	"testing"
)

func TestMembersKeepsTheExactText(t *testing.T) {
	for text, want := range map[string]string{
		` { "a" : 1.50 , "\u0062": [ 1, "]" ], "a": null } `: `a=1.50;b=[ 1, "]" ];a=null;`,
		"[\"\xff\", {}]": "=\"\xff\";={};",
		`{}`:             "",
	} {
		got := ""
		err := members([]byte(text), func(name, value []byte) { got += fmt.Sprintf("%s=%s;", name, value) })
		if err != nil || got != want {
			t.Errorf("%s: got %q (%v), want %q", text, got, err, want)
		}
	}
}

func TestMembersRefusesMalformedText(t *testing.T) {
	for _, text := range []string{``, `1`, `{"a"}`, `{"a":}`, `{a:1}`, `[1,]`, `[1}]`, `["]`, `{"a":1},{"b":2}`} {
		if err := members([]byte(text), func(_, _ []byte) {}); err != ErrFormat {
			t.Errorf("%s: %v", text, err)
		}
	}
}
