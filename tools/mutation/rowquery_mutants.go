package main

var rowQueryMutants = []mutant{
	{"I5", "a row never gets an earlier statement", "connector/binlog/rowquery.go",
		"q.ended = ends", "", "-run RowQuery ./connector/binlog"},
	{"I9", "a statement counts toward the ring", "connector/binlog/rowquery.go",
		"e.Size += q.size", "", "-run RowQuery ./connector/binlog"},
	{"I16", "a replay under new rules has no statements", "internal/shape/encode/rowquery.go",
		" || next.hidesValues()", "", "-run RowQuery ./internal/shape/encode"},
	{"I5", "a statement adds no parts", "internal/shape/encode/row.go",
		"err = x.encodeWithQuery(&o)", "err = x.encodeValue(&o)", "-run RowQuery ./internal/shape/encode"},
}
