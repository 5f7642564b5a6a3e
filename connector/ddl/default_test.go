package ddl

import "testing"

func TestShownDefault(t *testing.T) {
	mysql, mariadb := Server{Version: 80033}, Server{MariaDB: true, Version: 101100}
	for _, c := range []struct {
		srv                    Server
		dataType, shown, extra string
		want                   Default
	}{
		{mysql, "varchar", "NULL", "", Default{DefaultText, "NULL"}},
		{mysql, "varchar", "CURRENT_TIMESTAMP", "", Default{DefaultText, "CURRENT_TIMESTAMP"}},
		{mysql, "varchar", "uuid()", "DEFAULT_GENERATED", Default{}},
		{mysql, "timestamp", "CURRENT_TIMESTAMP(3)", "DEFAULT_GENERATED", Default{Kind: DefaultNow}},
		{mysql, "varbinary", "0x4A", "", Default{DefaultHex, "4a"}},
		{mysql, "bit", "b'101'", "", Default{DefaultText, "5"}},
		{mariadb, "varchar", "NULL", "", Default{}},
		{mariadb, "varchar", "'it''s'", "", Default{DefaultText, "it's"}},
		{mariadb, "decimal", "-1.50", "", Default{DefaultText, "-1.50"}},
		{mariadb, "int", "(1 + `a`)", "", Default{}},
		{mariadb, "datetime", "current_timestamp()", "", Default{Kind: DefaultNow}},
	} {
		if got := ShownDefault(&Column{DataType: c.dataType}, c.shown, c.extra, c.srv); got != c.want {
			t.Errorf("%s %s: got %+v, want %+v", c.dataType, c.shown, got, c.want)
		}
	}
}

func FuzzShownDefault(f *testing.F) {
	f.Add("b'101'", "bit", false)
	f.Add("X'4a'", "varbinary", true)
	f.Add("current_timestamp(", "datetime", true)
	f.Fuzz(func(t *testing.T, shown, dataType string, mariadb bool) {
		if d := ShownDefault(&Column{DataType: dataType}, shown, "", Server{MariaDB: mariadb, Version: 101100}); d.Kind == DefaultUnread {
			t.Errorf("%q is left for another lookup", shown)
		}
	})
}
