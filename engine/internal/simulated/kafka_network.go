package simulated

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Dial returns a connection of process p. It is subject to the broker's condition,
// and ends with the process.
func (k *Kafka) Dial(p *Process) (net.Conn, error) {
	if p.Dead() || k.Condition() == Down {
		return nil, syscall.ECONNREFUSED
	}
	broker, err := k.listener.dial()
	if err != nil {
		return nil, err
	}
	conn, client := net.Pipe()
	go func() {
		defer broker.Close()
		defer client.Close()
		defer context.AfterFunc(p.Context, func() { client.Close() })()
		for k.relay(p, client, broker) == nil {
		}
	}()
	return conn, nil
}

// relay forwards one request and its response.
func (k *Kafka) relay(p *Process, client, broker net.Conn) error {
	request, err := readFrame(client)
	var response []byte
	switch {
	case err != nil:
	case kmsg.Key(binary.BigEndian.Uint16(request[4:])) == kmsg.Produce:
		response, err = k.produce(p, broker, request)
		k.delayReceipt(p)
	case k.Condition() == Down:
		err = net.ErrClosed
	default:
		response, err = exchange(broker, request)
	}
	if err == nil {
		_, err = client.Write(response)
	}
	return err
}

// delayReceipt waits while the broker is silent.
func (k *Kafka) delayReceipt(p *Process) {
	for !p.Dead() {
		k.mu.Lock()
		condition, changed := k.condition, k.changed
		k.mu.Unlock()
		if condition != Silent {
			return
		}
		select {
		case <-changed:
		case <-p.Context.Done():
		}
	}
}

func exchange(conn net.Conn, request []byte) ([]byte, error) {
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	return readFrame(conn)
}

// readFrame returns a request or response, including its size.
func readFrame(conn net.Conn) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(conn, frame[4:])
	return frame, err
}

// listener accepts pipes, because simulated time stalls while a goroutine waits on a socket.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newListener() *listener {
	return &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *listener) dial() (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr is only a name for kfake's metadata.
func (l *listener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092} }
