package orphan

import (
	"net"
	"os"
	"os/exec"
	"testing"
)

// TestOrphan exits without cleanup, while a child holds a connection to ORPHAN_ADDRESS.
func TestOrphan(t *testing.T) {
	conn, err := net.Dial("tcp", os.Getenv("ORPHAN_ADDRESS"))
	if err != nil {
		t.Fatal(err)
	}
	child := exec.Command("cat")
	if child.Stdin, err = conn.(*net.TCPConn).File(); err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	panic("the child is running")
}
