package mysql

import (
	"net"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// refuse answers a login with an error packet.
func refuse(t *testing.T, code uint16) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			payload := append([]byte{mysql.ERR_HEADER, byte(code), byte(code >> 8)}, "refused by the test"...)
			_, _ = conn.Write(append([]byte{byte(len(payload)), 0, 0, 0}, payload...))
			_ = conn.Close()
		}
	}()
	_, err = Dialer{User: "nobody"}.Dial(t.Context(), listener.Addr().String())
	return err
}

func TestDialReportsServerErrors(t *testing.T) {
	if err := refuse(t, mysql.ER_CON_COUNT_ERROR); ServerCode(err) != mysql.ER_CON_COUNT_ERROR {
		t.Error(err)
	}
	err := refuse(t, mysql.ER_PLUGIN_IS_NOT_LOADED)
	if text := err.Error(); ServerCode(err) != mysql.ER_ACCESS_DENIED_ERROR || !strings.Contains(text, "does not exist") || !strings.Contains(text, "1524") {
		t.Error(err)
	}
}
