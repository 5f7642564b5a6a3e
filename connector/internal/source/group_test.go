package source

import (
	"strconv"
	"strings"
	"testing"
)

func TestGroupMemberState(t *testing.T) {
	for members, online := range map[string]bool{ // the first is the server itself
		"ONLINE":                                true,
		"ONLINE ONLINE UNREACHABLE":             true,
		"ONLINE RECOVERING UNREACHABLE":         true,
		"ONLINE UNREACHABLE UNREACHABLE":        false,
		"ONLINE ONLINE UNREACHABLE UNREACHABLE": false,
		"RECOVERING ONLINE ONLINE":              false,
		"ERROR":                                 false,
		"OFFLINE":                               false,
		"":                                      false,
	} {
		states := map[string]string{}
		for i, state := range strings.Fields(members) {
			states[strconv.Itoa(i)] = state
		}
		if g := (Group{}).withMembers("0", states); g.Online != online || (g.Problem == "") != online {
			t.Errorf("%s: %+v", members, g)
		}
	}
}
