package wire

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/segmentio/kafka-go/protocol/metadata"
)

// Brokers has the addresses at which a cluster can be reached: the configured ones, and
// those of the latest metadata. It is safe for concurrent use.
//
// Clients share it, because most of them could not learn enough by themselves. The one that
// looks for a coordinator never asks for metadata, and a new one may find its only seed down.
type Brokers struct {
	seeds []string

	mu       sync.Mutex
	learned  []string       // without the seeds
	failures int            // counts the calls of failed
	failedAt map[string]int // the count at each address's last failure
}

// NewBrokers returns a list that knows only the configured addresses.
func NewBrokers(seeds []string) *Brokers {
	b := &Brokers{seeds: slices.Clone(seeds), failedAt: map[string]int{}}
	rand.Shuffle(len(seeds), func(i, j int) { b.seeds[i], b.seeds[j] = b.seeds[j], b.seeds[i] })
	return b
}

// Learned returns the addresses that only the cluster has named.
func (b *Brokers) Learned() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.learned)
}

// candidates returns all addresses in the order in which to try them. The latest to fail
// comes last, so that a frozen broker costs one client a timeout, and not each of them.
func (b *Brokers) candidates() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := slices.Concat(b.seeds, b.learned)
	slices.SortStableFunc(all, func(x, y string) int { return cmp.Compare(b.failedAt[x], b.failedAt[y]) })
	return all
}

func (b *Brokers) failed(addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failures++
	b.failedAt[addr] = b.failures
}

// learn replaces the learned addresses, because another cluster may take over one that a broker has left.
func (b *Brokers) learn(m *metadata.Response) {
	if len(m.Brokers) == 0 { // the broker is still starting
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.learned = b.learned[:0]
	for _, broker := range m.Brokers {
		if addr := BrokerAddr(broker); !slices.Contains(b.seeds, addr) {
			b.learned = append(b.learned, addr)
		}
	}
}
