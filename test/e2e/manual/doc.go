// Package manual follows the README and each page of the guide as a reader would,
// on a terminal and with real servers. The Markdown is the test script:
//
//	sh       Each command must succeed.
//	console  Likewise each command after "$ ". It must print the lines below it;
//	         numbers and spacing may differ, and "..." stands for any text.
//	sql      The statements run as the administrator.
//	yaml     The keys replace those of config.yaml, at the place that the first line
//	         names, and list items are appended there. After "# config.yaml", the file
//	         must already have the keys. A block that starts with "destinations:" is a whole file.
//	json     Each running tail or consumer must print this message.
//	go       The code must be the example program, which is compiled.
//	text     A diagram.
//
// A comment on the line before a block changes that:
//
//	<!-- exits with 1 -->     The commands must fail.
//	<!-- file: NAME -->       The block is saved as a file.
//	<!-- not run: REASON -->  YAML is only validated, and commands are only parsed. Other
//	                          blocks wait for <!-- test: run the examples above -->.
//
// <!-- test: NAME --> does something that the page describes in prose, such as causing
// an incident; see actions_test.go. To update a page's output, copy it from go test -v.
//
// After <!-- test: start over -->, the rest of a page is a test of its own, with a new
// database and pipeline. Its name has a number, as in operating-2.
package manual
