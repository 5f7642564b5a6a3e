package main

var loginMutants = []mutant{
	{"I11", "the pause after a refused login doubles", "internal/lib/dial/mysql/gate.go",
		"max(2*p.length, firstPause)", "max(p.length, firstPause)", "./internal/lib/dial/mysql"},
	{"I11", "one probe waits on the server at a time", "internal/lib/dial/mysql/gate.go",
		"	if pending != nil {\n		return pending, err\n	}\n", "", "./internal/lib/dial/mysql"},
	{"I11", "few untested handshakes run at once", "internal/lib/dial/mysql/gate.go",
		`s.tls == "" || works`, `true || works`, "./internal/lib/dial/mysql"},
	{"I3", "no node is ready before the start is fixed", "admin/report.go",
		"waits && !d.StartPending &&", "waits &&", "-tags integration -run NoNodeIsReady ./test/e2e/operations"},
	{"I13", "a Pulsar connection that never resumed is no quota", "sink/pulsar/wire/paused.go",
		"return p.resumed && now", "return now", "./sink/pulsar/wire"},
}
