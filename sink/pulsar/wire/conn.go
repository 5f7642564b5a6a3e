package wire

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const writeBytes = 64 << 10 // a write begins at the latest when so much is gathered

// address holds a broker's logical and physical addresses, which differ with a
// proxy.
type address struct {
	broker string // HOST:PORT of the broker
	dial   string // HOST:PORT to connect to
}

// conn is a connection to one broker. Its methods may be called from any goroutine.
type conn struct {
	client     *Client
	addr       address
	nc         net.Conn
	maxMessage int           // maxMessageSize of the broker
	done       chan struct{} // closed when both goroutines have ended

	// received counts commands, for the keep-alive.
	received atomic.Uint64

	mu        sync.Mutex
	wake      sync.Cond // the writer waits
	commands  []byte    // framed, to be written first
	ready     []*Producer
	requests  map[uint64]chan answer
	producers map[uint64]*Producer
	pauses    pauses
	err       error // why it is dead; nil: alive
	dead      atomic.Bool
}

// dial makes a connection of producers; the caller has no other one to addr.
func (c *Client) dial(ctx context.Context, addr address) (*conn, error) {
	n, br, err := c.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	wg.Go(func() { n.fail(n.read(br)) })
	wg.Go(func() { n.fail(n.write()) })
	c.wg.Go(func() {
		wg.Wait()
		close(n.done)
	})
	return n, nil
}

// fail closes the connection and notifies its producers and requests once.
func (n *conn) fail(err error) {
	n.mu.Lock()
	if n.err != nil {
		n.mu.Unlock()
		return
	}
	n.err = fmt.Errorf("connection to broker %s: %w", n.addr.broker, cmp.Or(err, ErrClosed))
	err = n.err
	n.dead.Store(true)
	producers, requests := n.producers, n.requests
	n.producers, n.requests, n.ready = nil, nil, nil
	n.wake.Broadcast()
	n.mu.Unlock()
	n.nc.Close()
	for _, ch := range requests {
		ch <- answer{err: err}
	}
	for _, p := range producers {
		p.lost(n, err)
	}
}

// send queues a framed command.
func (n *conn) send(typ int, body []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.commands = appendCommand(n.commands, typ, body)
	n.wake.Signal()
}

// enqueue notifies the writer that p has data to send. p.mu is held.
func (n *conn) enqueue(p *Producer) {
	n.mu.Lock()
	if n.err == nil {
		n.ready = append(n.ready, p)
		if len(n.ready) == 1 {
			n.wake.Signal()
		}
	}
	n.mu.Unlock()
}

// request sends a command and waits for its answer.
func (n *conn) request(ctx context.Context, op, topic string, typ int, id uint64, body []byte) (answer, error) {
	ch := make(chan answer, 1)
	n.mu.Lock()
	if n.err != nil {
		n.mu.Unlock()
		return answer{}, n.err
	}
	n.requests[id] = ch
	n.commands = appendCommand(n.commands, typ, body)
	n.wake.Signal()
	n.mu.Unlock()
	select {
	case a := <-ch:
		if e, ok := errors.AsType[*Error](a.err); ok {
			e.Op, e.Topic, e.Broker = op, topic, n.addr.broker
		}
		return a, a.err
	case <-ctx.Done():
		n.mu.Lock()
		delete(n.requests, id)
		n.mu.Unlock()
		return answer{}, fmt.Errorf("%s %s: no response from broker %s: %w", op, topic, n.addr.broker, ctx.Err())
	}
}

func (n *conn) answered(id uint64, a answer) {
	n.mu.Lock()
	ch := n.requests[id]
	delete(n.requests, id)
	n.mu.Unlock()
	if ch != nil {
		ch <- a // has room
	}
}

func (n *conn) register(id uint64, p *Producer) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err == nil {
		n.producers[id] = p
	}
	return n.err
}

func (n *conn) unregister(id uint64) {
	n.mu.Lock()
	delete(n.producers, id)
	n.mu.Unlock()
}

func (n *conn) producer(id uint64) *Producer {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.producers[id]
}

// write is the writer's goroutine: it lets the producers that are ready write
// into one buffer, in turns, and sends it.
func (n *conn) write() error {
	var w composer
	var plan plan
	var turn []*Producer
	for {
		n.mu.Lock()
		for len(n.commands) == 0 && len(n.ready) == 0 && n.err == nil {
			n.wake.Wait()
		}
		if n.err != nil {
			n.mu.Unlock()
			return n.err
		}
		w.buf = append(w.buf[:0], n.commands...)
		n.commands = n.commands[:0]
		turn, n.ready = n.ready, turn[:0]
		n.mu.Unlock()
		for _, p := range turn {
			if len(w.buf) >= writeBytes {
				if _, err := n.nc.Write(w.buf); err != nil {
					return err
				}
				w.buf = w.buf[:0]
			}
			p.fill(n, &w, &plan)
		}
		clear(turn)
		plan.clear()
		if len(w.buf) > 0 {
			if _, err := n.nc.Write(w.buf); err != nil {
				return err
			}
		}
		if cap(w.buf) > keepBuffer {
			w.buf = nil
		}
	}
}

// read is the reader's goroutine. It also keeps the connection alive: a broker
// that says nothing is asked, and is dead when it does not answer.
func (n *conn) read(br *bufio.Reader) error {
	var r reader
	seen, asked := n.received.Load(), false
	n.nc.SetReadDeadline(time.Now().Add(n.client.o.KeepAlive))
	for {
		cmd, size, err := readFrame(br)
		if err != nil {
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				return err
			}
			switch {
			case n.received.Load() != seen:
				asked = false
			case asked:
				return errTimeout
			default:
				asked = true
				n.send(cmdPing, nil)
			}
			seen = n.received.Load()
			n.nc.SetReadDeadline(time.Now().Add(n.client.o.KeepAlive))
			continue
		}
		n.received.Add(1)
		if err := r.handle(n, cmd); err != nil {
			return err
		}
		if _, err := br.Discard(size); err != nil {
			return err
		}
	}
}
