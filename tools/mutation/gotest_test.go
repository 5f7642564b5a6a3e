package main

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

func TestCrashedTestLeavesNoProcess(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	t.Setenv("ORPHAN_ADDRESS", listener.Addr().String())

	out, err := test(".", "./testdata/orphan", minTimeout)
	if err == nil || !bytes.Contains(out, []byte("the child is running")) {
		t.Fatalf("want a panic, got %v:\n%s", err, out)
	}
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the child still holds its connection: %v", err)
	}
}
