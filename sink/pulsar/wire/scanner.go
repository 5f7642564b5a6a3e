package wire

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// scanner reads one topic on one connection, which it has for itself.
type scanner struct {
	c     *Client
	n     *conn
	br    *bufio.Reader
	topic string
	buf   bytes.Buffer // the frame
	f, id fields

	consumer  uint64 // the latest one of a scan
	compacted bool
	seeking   bool // a seek closes the consumer before it responds
}

// newScanner opens a dedicated connection, so that large frames do not delay
// producers.
func (c *Client) newScanner(ctx context.Context, topic string) (*scanner, error) {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	n, err := c.lookup(ctx, topic)
	if err != nil {
		return nil, err
	}
	return c.dialScanner(ctx, n.addr, topic)
}

func (c *Client) dialScanner(ctx context.Context, addr address, topic string) (*scanner, error) {
	n, br, err := c.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &scanner{c: c, n: n, br: br, topic: topic}, nil
}

func (r *scanner) close() { r.n.nc.Close() }

// do runs f. It closes the connection if ctx or the client ends first.
func (r *scanner) do(ctx context.Context, f func() error) error {
	defer context.AfterFunc(r.c.ctx, r.close)()
	defer context.AfterFunc(ctx, r.close)()
	err := f()
	if ended := cmp.Or(ctx.Err(), r.c.ctx.Err()); ended != nil {
		return fmt.Errorf("reading %s: %w", r.topic, ended)
	}
	return err
}

// subscribe starts reading after a position; -1:-1 precedes the first message.
// If back is set, it starts that long ago instead. The subscription ends with
// the connection.
func (r *scanner) subscribe(consumer uint64, ledger, entry int64, back time.Duration) error {
	name := fmt.Sprintf("binlogmq-%d-%d", time.Now().UnixNano(), r.c.ids.Add(1))
	return r.subscribeAs(name, consumer, ledger, entry, back)
}

func (r *scanner) subscribeAs(name string, consumer uint64, ledger, entry int64, back time.Duration) error {
	request := r.c.ids.Add(1)
	b := appendText(nil, subscribeTopic, r.topic)
	b = appendText(b, subscribeSubscription, name)
	b = appendNum(b, subscribeSubType, subTypeExclusive)
	b = appendNum(b, subscribeConsumerID, consumer)
	b = appendNum(b, subscribeRequestID, request)
	b = appendBool(b, subscribeDurable, false)
	b = appendData(b, subscribeStartMessageID, messageID(ledger, entry))
	if ledger != latest {
		b = appendNum(b, subscribeInitialPosition, positionEarliest)
	}
	b = appendBool(b, subscribeForceTopicCreation, false)
	if r.compacted {
		b = appendBool(b, subscribeReadCompacted, true)
	}
	if back > 0 {
		b = appendNum(b, subscribeStartMessageRollbackDurationSec, uint64((back+time.Second-1)/time.Second))
	}
	return r.call(cmdSubscribe, request, b)
}

// lastPosition returns the position of the topic's last entry. The rest of the
// response stays in r.f.
func (r *scanner) lastPosition(consumer uint64) (ledger, entry int64, err error) {
	request := r.c.ids.Add(1)
	b := appendNum(nil, lastConsumerID, consumer)
	b = appendNum(b, lastRequestID, request)
	if err := r.send(cmdGetLastMessageID, b); err != nil {
		return 0, 0, err
	}
	if _, err := r.await(cmdLastMessageID, lastAnswerRequestID, request); err != nil {
		return 0, 0, err
	}
	err = r.id.parse(r.f.bytes(lastAnswerLastMessageID))
	return r.id.int(idLedgerID, -1), r.id.int(idEntryID, -1), err
}

// flow lets the broker send more messages.
func (r *scanner) flow(consumer uint64, messages int) error {
	b := appendNum(nil, flowConsumerID, consumer)
	b = appendNum(b, flowMessagePermits, uint64(messages))
	return r.send(cmdFlow, b)
}

// receive waits for a consumer's next entry, whose metadata stays in r.f.
func (r *scanner) receive(consumer uint64) (e Stored, bytes int, err error) {
	rest, err := r.await(cmdMessage, messageConsumerID, consumer)
	if err == nil {
		err = r.id.parse(r.f.bytes(messageMessageID))
	}
	if err != nil {
		return e, 0, err
	}
	e.Ledger = r.id.int(idLedgerID, -1)
	e.Entry = r.id.int(idEntryID, -1)
	if err := e.parse(rest, &r.f); err != nil {
		return e, 0, fmt.Errorf("reading %s: entry %d:%d: %w", r.topic, e.Ledger, e.Entry, err)
	}
	return e, len(rest), nil
}

func (r *scanner) closeConsumer(consumer uint64) error {
	request := r.c.ids.Add(1)
	return r.call(cmdCloseConsumer, request, closeBody(consumer, request))
}

// messageID encodes a MessageIdData.
func messageID(ledger, entry int64) []byte {
	b := appendNum(nil, idLedgerID, uint64(ledger))
	return appendNum(b, idEntryID, uint64(entry))
}

// call sends a request and waits for SUCCESS.
func (r *scanner) call(typ int, request uint64, body []byte) error {
	if err := r.send(typ, body); err != nil {
		return err
	}
	_, err := r.await(cmdSuccess, successRequestID, request)
	return err
}

func (r *scanner) send(typ int, body []byte) error {
	r.n.nc.SetWriteDeadline(time.Now().Add(r.c.o.OperationTimeout))
	_, err := r.n.nc.Write(appendCommand(nil, typ, body))
	return err
}

// await waits for a command of that type whose field has that number, and leaves it in
// r.f. rest is the data after it. The broker's pings do not extend the timeout.
func (r *scanner) await(typ int, field protowire.Number, number uint64) (rest []byte, err error) {
	r.n.nc.SetReadDeadline(time.Now().Add(r.c.o.OperationTimeout))
	for {
		got, body, rest, err := r.frame()
		if err == nil {
			err = r.f.parse(body)
		}
		if err != nil {
			return nil, fmt.Errorf("reading %s: broker %s: %w", r.topic, r.n.addr.broker, err)
		}
		switch got {
		case typ:
			if r.f.uint(field) == number {
				return rest, nil
			}
		case cmdError:
			return nil, &Error{Code: int(r.f.uint(errorError)), Op: "reading", Topic: r.topic, Broker: r.n.addr.broker, Message: r.f.text(errorMessage)}
		case cmdPing:
			err = r.send(cmdPong, nil)
		case cmdAuthChallenge:
			err = r.n.client.answerChallenge(r.send)
		case cmdCloseConsumer:
			if !r.seeking {
				err = errors.New("the broker closed the consumer")
			}
		}
		if err != nil {
			return nil, fmt.Errorf("reading %s: broker %s: %w", r.topic, r.n.addr.broker, err)
		}
	}
}

// frame reads the next frame. What it returns is valid until the next call.
func (r *scanner) frame() (typ int, body, rest []byte, err error) {
	var h [4]byte
	if _, err := io.ReadFull(r.br, h[:]); err != nil {
		return 0, nil, nil, mapTimeout(err)
	}
	total := int64(binary.BigEndian.Uint32(h[:]))
	if limit := int64(r.n.maxMessage) + maxFrame; total < 4 || total > limit {
		return 0, nil, nil, fmt.Errorf("a frame of %d bytes exceeds the broker's maxMessageSize of %d", total, r.n.maxMessage)
	}
	if r.buf.Cap() > keepBuffer {
		r.buf = bytes.Buffer{}
	}
	r.buf.Reset()
	if _, err := io.CopyN(&r.buf, r.br, total); err != nil {
		return 0, nil, nil, mapTimeout(err)
	}
	b := r.buf.Bytes()
	size := binary.BigEndian.Uint32(b)
	if int64(size) > total-4 {
		return 0, nil, nil, fmt.Errorf("a command of %d bytes in a frame of %d", size, total)
	}
	typ, body, err = parseCommand(b[4 : 4+size])
	return typ, body, b[4+size:], err
}

func mapTimeout(err error) error {
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		return errTimeout
	}
	return err
}
