package source

import "testing"

// A file that is no longer listed has been purged.
func TestSizeOf(t *testing.T) {
	files := []BinlogFile{{"binlog.000002", 180}, {"binlog.000010", 4}}
	for name, want := range map[string]uint64{"binlog.000002": 180, "binlog.000010": 4, "binlog.000001": 0, "": 0} {
		if got := SizeOf(files, name); got != want {
			t.Errorf("%q: %d", name, got)
		}
	}
}

// Servers at one address are distinguished even if they are configured alike.
func TestServerIdentity(t *testing.T) {
	of := func(mariaDB bool, uuid string, id uint32, host, port string) *Server {
		return &Server{MariaDB: mariaDB, UUID: uuid, ID: id, Vars: map[string]string{"hostname": host, "port": port}}
	}
	one := of(true, "1", 1, "db1", "3306")
	for what, c := range map[string]struct {
		a, b *Server
		same bool
	}{
		"itself":              {one, of(true, "1", 1, "db1", "3306"), true},
		"another host":        {one, of(true, "1", 1, "db2", "3306"), false},
		"another port":        {one, of(true, "1", 1, "db1", "3307"), false},
		"another id":          {one, of(true, "2", 2, "db1", "3306"), false},
		"the other kind":      {one, of(false, "1", 1, "db1", "3306"), false},
		"another UUID":        {of(false, "a", 1, "db1", "3306"), of(false, "b", 1, "db1", "3306"), false},
		"a copy of its files": {of(false, "a", 1, "db1", "3306"), of(false, "a", 2, "db1", "3306"), false},
	} {
		if c.a.Is(c.b) != c.same || c.b.Is(c.a) != c.same {
			t.Errorf("%s: the same: %v", what, !c.same)
		}
	}
}
