package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/addpartitionstotxn"
	"github.com/segmentio/kafka-go/protocol/endtxn"
	"github.com/segmentio/kafka-go/protocol/findcoordinator"
	"github.com/segmentio/kafka-go/protocol/initproducerid"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// coordinator talks to the broker that keeps the sink's transactions. One goroutine at a time uses it.
type coordinator struct {
	s   *Sink
	ctl *wire.Client
	c   *wire.Conn // nil: to be looked for
}

func newCoordinator(s *Sink) *coordinator {
	return &coordinator{s: s, ctl: wire.NewClient(s.dial, s.brokers, min(s.o.RequestTimeout.Value(), 3*time.Second))}
}

func (co *coordinator) hangUp() {
	if co.c != nil {
		co.c.Close()
		co.c = nil
	}
}

func (co *coordinator) close() {
	co.hangUp()
	co.ctl.Close()
}

// coordinatorKey is the kind of a transactional id in FindCoordinator.
const coordinatorKey = 1

func (co *coordinator) connect(ctx context.Context) error {
	if co.c != nil && !co.c.Expired() {
		return nil
	}
	co.hangUp()
	res, err := wire.Ask[*findcoordinator.Response](ctx, co.ctl, &findcoordinator.Request{Key: co.s.o.transactionalID(), KeyType: coordinatorKey})
	if err != nil {
		return err
	}
	if res.ErrorCode != wire.CodeNoError {
		return transactionError(co.s.commands, "finding the coordinator of", co.s.o.transactionalID(), res.ErrorCode)
	}
	co.c, err = co.s.dial.Dial(ctx, net.JoinHostPort(res.Host, strconv.Itoa(int(res.Port))))
	return err
}

// roundTrip sends one request to the coordinator. After a connection error, its
// outcome is unknown.
func roundTrip[R protocol.Message](ctx context.Context, co *coordinator, msg protocol.Message) (R, error) {
	var zero R
	if err := co.connect(ctx); err != nil {
		return zero, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(co.s.o.RequestTimeout.Value(), 5*time.Second))
	defer cancel()
	res, err := co.c.RoundTrip(ctx, msg)
	if err != nil {
		err = errcode.KafkaUnreachable.Errorf("kafka: coordinator %s: %w", co.c.Addr, err)
		co.hangUp()
		return zero, err
	}
	return res.(R), nil
}

// responseError converts a response code to an error, and triggers a new lookup
// if the coordinator moved.
func (co *coordinator) responseError(what string, code int16) error {
	switch code {
	case wire.CodeNoError:
		return nil
	case 14, 15, 16: // COORDINATOR_LOAD_IN_PROGRESS, _NOT_AVAILABLE, NOT_COORDINATOR
		co.hangUp()
	}
	return transactionError(co.s.commands, what, co.s.o.transactionalID(), code)
}

// transactionError says what a code means for a transactional id.
func transactionError(c commands, what, id string, code int16) error {
	err := fmt.Errorf("kafka: %s transactional id %s: %w", what, id, &wire.Error{Code: code})
	switch code {
	case wire.CodeTransactionalIDNotAuth:
		err = errcode.KafkaAccessDenied.Errorf("%w", err).WithFix(c.grantTransactions(id))
	case wire.CodeInvalidTxnTimeout:
		err = errcode.KafkaOptionsInvalid.Errorf("%w", err).WithFix("set kafka.transaction_timeout to no more than the brokers' transaction.max.timeout.ms")
	}
	if !wire.Retriable(code) {
		return &finalError{err}
	}
	return err
}

// fenced reports whether err means that the producer epoch was lost.
func fenced(err error) bool { return hasCode(err, wire.CodeInvalidEpoch, wire.CodeFenced) }

// repeatable says whether a request that failed with err may be sent again as it was; short: very soon.
func repeatable(err error) (again, short bool) {
	if err == nil || errors.As(err, new(*finalError)) || errors.As(err, new(*wire.DeliveryError)) || errors.Is(err, wire.ErrClosed) {
		return false, false
	}
	return true, hasCode(err, wire.CodeConcurrentTxns)
}

// init takes the transactional id over: every other owner is fenced, its transaction aborted.
func (co *coordinator) init(ctx context.Context) (producerID int64, epoch int16, err error) {
	res, err := roundTrip[*initproducerid.Response](ctx, co, &initproducerid.Request{
		TransactionalID: co.s.o.transactionalID(), TransactionTimeoutMs: int32(co.s.o.TransactionTimeout.Value().Milliseconds()), ProducerID: -1, ProducerEpoch: -1,
	})
	if err != nil {
		return 0, 0, err
	}
	switch res.ErrorCode {
	case wire.CodeInvalidEpoch, wire.CodeFenced: // lost a race: retry, then let the cursor record decide the owner
		return 0, 0, fmt.Errorf("kafka: taking over transactional id %s: %w", co.s.o.transactionalID(), &wire.Error{Code: res.ErrorCode})
	}
	return res.ProducerID, res.ProducerEpoch, co.responseError("taking over", res.ErrorCode)
}

// add adds the partitions of lanes to the transaction, or begins it.
func (co *coordinator) add(ctx context.Context, producerID int64, epoch int16, lanes []*lane) error {
	req := &addpartitionstotxn.Request{TransactionalID: co.s.o.transactionalID(), ProducerID: producerID, ProducerEpoch: epoch}
	at := map[string]int{}
	for _, l := range lanes {
		i, ok := at[l.t.name]
		if !ok {
			i = len(req.Topics)
			at[l.t.name] = i
			req.Topics = append(req.Topics, addpartitionstotxn.RequestTopic{Name: l.t.name})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, l.partition)
	}
	res, err := roundTrip[*addpartitionstotxn.Response](ctx, co, req)
	if err != nil {
		return err
	}
	n := 0
	var bad error
	for _, t := range res.Results {
		for _, p := range t.Results {
			if p.ErrorCode != wire.CodeNotAttempted { // since another one fails, whose code says why
				n++
			}
			if p.ErrorCode == wire.CodeNoError || p.ErrorCode == wire.CodeNotAttempted || bad != nil {
				continue
			}
			bad = co.responseError(fmt.Sprintf("adding topic %s partition %d to the transaction of", t.Name, p.PartitionIndex), p.ErrorCode)
			if p.ErrorCode == wire.CodeTopicNotAuthorized {
				bad = errcode.KafkaAccessDenied.Errorf("%w", bad).WithFix(co.s.commands.grant(t.Name, "Write"))
			}
		}
	}
	if bad == nil && n != len(lanes) {
		bad = fmt.Errorf("kafka: coordinator: the response covers %d of %d partitions", n, len(lanes))
	}
	return bad
}

// end ends the transaction. A retry gets the same response as the first
// request.
func (co *coordinator) end(ctx context.Context, producerID int64, epoch int16, commit bool) error {
	res, err := roundTrip[*endtxn.Response](ctx, co, &endtxn.Request{
		TransactionalID: co.s.o.transactionalID(), ProducerID: producerID, ProducerEpoch: epoch, Committed: commit,
	})
	if err != nil {
		return err
	}
	return co.responseError("ending the transaction of", res.ErrorCode)
}
