package main

var loginMutants = []mutant{
	{"I11", "the pause after a refused login doubles", "mysql.pause.lengthen",
		"max(2*p.length, firstPause)", "max(p.length, firstPause)", "mysql"},
	{"I11", "one probe waits on the server at a time", "mysql.loginGate.decide",
		"if pending != nil { return pending, err }", "", "mysql"},
	{"I11", "few untested handshakes run at once", "mysql.loginGate.takeSlot",
		`s.tls == "" || works`, "true || works", "mysql"},
	{"I3", "no node is ready before the start is fixed", "admin.Destination.waitsWithoutError",
		"waits && !d.StartPending &&", "waits &&", "-tags integration -run NoNodeIsReady operations"},
	{"I13", "a Pulsar connection that never resumed is no quota", "wire.pauses.note",
		"return p.resumed && now", "return now", "wire"},
}
