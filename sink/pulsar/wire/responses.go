package wire

import (
	"fmt"
)

// answer is the response to a request. Its strings and numbers are copies.
type answer struct {
	typ                        int
	err                        error
	partitions                 int64
	lookup                     lookupAnswer
	lastSequenceID, topicEpoch int64
	hasTopicEpoch, ready       bool
}

type lookupAnswer struct {
	redirect, authoritative, proxied bool
	url, tlsURL                      string
}

// reader parses commands. One goroutine at a time.
type reader struct {
	f, id fields
	done  []int64 // ids
}

// handle deals with one command from the broker. An error ends the connection.
func (r *reader) handle(n *conn, cmd []byte) error {
	typ, body, err := parseCommand(cmd)
	if err != nil {
		return err
	}
	f := &r.f
	if err := f.parse(body); err != nil {
		return fmt.Errorf("command %d: %w", typ, err)
	}
	switch typ {
	case cmdSendReceipt:
		if err := r.id.parse(f.bytes(receiptMessageID)); err != nil {
			return fmt.Errorf("receipt: %w", err)
		}
		// A duplicate has the position -1:-1.
		at := r.id.position()
		duplicate := at.Ledger < 0 || at.Entry < 0
		id := f.uint(receiptProducerID)
		if p := n.producer(id); p != nil {
			p.receipt(n, r, id, f.int(receiptSequenceID, -1), duplicate)
		}
	case cmdSendError:
		id := f.uint(sendErrorProducerID)
		if p := n.producer(id); p != nil {
			e := &Error{Code: int(f.uint(sendErrorError)), Op: "sending to", Topic: p.o.Topic, Broker: n.addr.broker, Message: f.text(sendErrorMessage)}
			p.sendError(n, id, f.int(sendErrorSequenceID, -1), e)
		}
	case cmdCloseProducer:
		id := f.uint(closeProducerID)
		if p := n.producer(id); p != nil {
			p.closedByBroker(n, id)
		}
	case cmdPing:
		n.send(cmdPong, nil)
	case cmdAuthChallenge:
		return n.client.answerChallenge(func(typ int, body []byte) error {
			n.send(typ, body)
			return nil
		})
	case cmdSuccess:
		n.answered(f.uint(successRequestID), answer{typ: typ})
	case cmdError:
		e := &Error{Code: int(f.uint(errorError)), Op: "request", Broker: n.addr.broker, Message: f.text(errorMessage)}
		if f.uint(errorRequestID) == ^uint64(0) {
			return e // about the connection
		}
		n.answered(f.uint(errorRequestID), answer{err: e})
	case cmdProducerSuccess:
		n.answered(f.uint(producerSuccessRequestID), answer{
			typ:            typ,
			lastSequenceID: f.int(producerSuccessLastSequenceID, -1),
			topicEpoch:     f.int(producerSuccessTopicEpoch, 0),
			hasTopicEpoch:  f.has(producerSuccessTopicEpoch),
			ready:          f.int(producerSuccessProducerReady, 1) != 0,
		})
	case cmdPartitionedAnswer:
		a := answer{typ: typ, partitions: f.int(partitionedAnswerPartitions, 0)}
		if f.uint(partitionedAnswerResponse) != partitionedSuccess || f.has(partitionedAnswerError) {
			a.err = &Error{Code: int(f.uint(partitionedAnswerError)), Broker: n.addr.broker, Message: f.text(partitionedAnswerMessage)}
		}
		n.answered(f.uint(partitionedAnswerRequestID), a)
	case cmdLookupAnswer:
		a := answer{typ: typ, lookup: lookupAnswer{
			redirect:      f.uint(lookupAnswerResponse) == lookupRedirect,
			authoritative: f.uint(lookupAnswerAuthoritative) != 0,
			proxied:       f.uint(lookupAnswerProxyThroughServiceURL) != 0,
			url:           f.text(lookupAnswerBrokerServiceURL),
			tlsURL:        f.text(lookupAnswerBrokerServiceURLTLS),
		}}
		if f.uint(lookupAnswerResponse) >= lookupFailed {
			a.err = &Error{Code: int(f.uint(lookupAnswerError)), Broker: n.addr.broker, Message: f.text(lookupAnswerMessage)}
		}
		n.answered(f.uint(lookupAnswerRequestID), a)
	}
	return nil // others are none of a producer's business
}
