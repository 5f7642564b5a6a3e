package sink

import "encoding/binary"

// Partition returns the partition, 0 <= p < n, for key in a topic with n
// partitions. It matches the Java client's default partitioner for keyed
// messages (murmur2 as in org.apache.kafka.common.utils.Utils, sign bit
// cleared, modulo n), so other producers and stream processors agree with it.
//
// A nil key is hashed like an empty one, so the result depends only on key and
// n (I5). Partition returns 0 if n < 1.
func Partition(key []byte, n int32) int32 {
	if n < 1 {
		return 0
	}
	return int32((murmur2(key) & 0x7fffffff) % uint32(n))
}

func murmur2(data []byte) uint32 {
	const (
		seed = 0x9747b28c
		m    = 0x5bd1e995
		r    = 24
	)
	h := seed ^ uint32(len(data))
	mix := func(h uint32, word []byte) uint32 {
		k := binary.LittleEndian.Uint32(word) * m
		return h*m ^ (k^k>>r)*m
	}
	for ; len(data) > 16; data = data[16:] { // keys with a schema are long
		h = mix(mix(mix(mix(h, data), data[4:]), data[8:]), data[12:])
	}
	for ; len(data) >= 4; data = data[4:] {
		h = mix(h, data)
	}
	switch len(data) {
	case 3:
		h ^= uint32(data[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(data[1]) << 8
		fallthrough
	case 1:
		h ^= uint32(data[0])
		h *= m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}
