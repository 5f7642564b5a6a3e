package listing

import "testing"

func TestLists(t *testing.T) {
	names := []string{"a", "b", "c"}
	for _, c := range []struct{ got, want string }{
		{First(nil, 2), ""},
		{First(names, 3), "a, b, c"},
		{First(names, 2), "a, b and 1 more"},
		{Tables(names, 3), "a, b, c"},
		{Tables(names, 1), "a and 2 more tables"},
		{Abridged(names, 3), "a, b, c"},
		{Abridged(names, 2), "a, b, ..."},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
