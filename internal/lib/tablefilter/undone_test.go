package tablefilter

import (
	"fmt"
	"strings"
	"testing"
)

func TestUndone(t *testing.T) {
	for list, want := range map[string]string{ // "" if no exclusion is undone
		"!clinic.vets clinic.*":              "clinic.* !clinic.vets",
		"!Clinic.Vets clinic.*":              "clinic.* !Clinic.Vets",
		"!a.x !a.y a.* b.*":                  "a.* !a.x !a.y b.*",
		"!a.x !b.y a.* b.*":                  "a.* !a.x b.* !b.y",
		"!b.y !a.x a.*":                      "a.* !b.y !a.x",
		"a.* !a.x *.*":                       "a.* *.* !a.x",
		"a.* !b.x b.*":                       "a.* b.* !b.x",
		"a.* !a.x a.*":                       "a.* a.* !a.x",
		"a.* !a.x a.x":                       "a.* a.x !a.x",
		"!t_*.secret t_*.*":                  "t_*.* !t_*.secret",
		"!*.tmp_* a.* b.*":                   "a.* b.* !*.tmp_*",
		"a.* !*.tmp_* b.*":                   "a.* b.* !*.tmp_*",
		"!a.tmp_* a.tmp_keep a.*":            "a.* !a.tmp_* a.tmp_keep",
		"*.* !t_keep.secret !t_*.* t_keep.*": "*.* !t_*.* t_keep.* !t_keep.secret",
		"!mysql.user mysql.*":                "mysql.* !mysql.user",
		"":                                   "",
		"a.* !a.x":                           "",
		"!a.x !b.*":                          "",
		"a.* !a.tmp_* a.tmp_keep":            "",
		"a.* !a.tmp_* a.tmp_keep_*":          "",
		"a.* !a.tmp_* a.*_keep":              "",
		"!a.tmp_* a.tmp_keep":                "",
		"!*.* a.*":                           "",
		"!t_*.* t_keep.*":                    "",
		"!*.tmp_* a.tmp_*":                   "",
		"!logs.* *.audit":                    "",
		"*.* !*.tmp_* a.*":                   "",
		"a.* !a.x b.*":                       "",
		"a.* !a.log a.Log":                   "",
		"a.* !(?-i)a.x A.*":                  "",
		"!mysql.* *.*":                       "",
		"a.* !a.x *.* !a.x":                  "",
		"a.* !*.tmp_* b.* !b.tmp_*":          "",
		"a.* !a.tmp_* a.tmp_keep_* !a.tmp_keep_old": "",
	} {
		undone, corrected := Undone(strings.Fields(list), InSomeDatabase)
		if got := strings.Join(corrected, " "); got != want || (len(undone) == 0) != (want == "") {
			t.Errorf("%s: got %q (%v), want %q", list, got, undone, want)
		}
		if again, _ := Undone(corrected, InSomeDatabase); len(again) > 0 {
			t.Errorf("%s: the corrected list undoes %v", list, again)
		}
	}
}

func TestWhollyUndone(t *testing.T) {
	for list, want := range map[string]bool{
		"!a.x a.*":                true,
		"a.* !a.x a.x":            true,
		"!*.tmp *.* b.*":          true,
		"a.* !*.tmp_* b.*":        false,
		"!*.tmp_* a.* b.*":        false,
		"a.* !a.x *.* !a.x":       false,
		"a.* !a.tmp_* a.tmp_keep": false,
		"!mysql.* *.*":            false,
	} {
		if undone, _ := Undone(strings.Fields(list), Everywhere); (len(undone) > 0) != want {
			t.Errorf("%s: got %v", list, undone)
		}
	}
}

func TestUndoneInALongList(t *testing.T) {
	var list []string
	for i := range 5000 {
		list = append(list, fmt.Sprintf("!shop.t%d", i))
	}
	undone, corrected := Undone(append(list, "shop.*"), Everywhere)
	if len(undone) != len(list) || corrected[0] != "shop.*" {
		t.Errorf("%d are undone, and the corrected list starts with %s", len(undone), corrected[0])
	}
}
