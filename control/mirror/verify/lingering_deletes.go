package verify

import "slices"

// A delete message has the row's last values, and compaction keeps the last message of each key. So
// a delete that no tombstone follows keeps its row in a mirror's topic for good. Such deletes are
// from before the sink became a mirror, or from the tool that it has replaced.
//
// A live delete is never mistaken for one, although a read can end between it and its tombstone. Only
// deletes from before the table scan count, and the comparison waits for the sink and reads on after
// that scan.

// lingers reports whether a message needs a tombstone if it is the last one in its slot.
func (c *topicReader) lingers(m *entry) bool {
	isImplied := m.keyBytes == 0 // by an update of the key, so it is not in the topic
	isDelete := m.is(flagDeleted) && !m.is(flagTombstone) && !isImplied
	return c.needsTombstones && isDelete && m.phase == phaseEarlier && m.table != otherTable
}

// keepDelete adds what the repair of a lingering delete needs.
//
// A consumer's database may compare keys by a collation. If "Ada" was deleted and "ada" inserted, a
// late tombstone for the former would remove the latter there. So the repair then also looks the key
// up, and publishes the row that it finds.
func (c *inspection) keepDelete(m *decodedMessage) {
	c.keepKey(&m.entry, m.parsed, m.record.Key)
	t := c.tableOf(&m.entry)
	showsPrimaryKey := t.hasKeyLike(&m.entry) && t.keyIsUnique() && !t.hidesPrimaryKey()
	if showsPrimaryKey && t.hasTextKey() {
		m.image = t.imager.KeyImage(m.parsed, nil)
	}
}

// hasTextKey reports whether a collation applies to the table's message key.
func (t *table) hasTextKey() bool {
	return slices.ContainsFunc(t.layout.Key, func(i int) bool { return t.definition.Columns[i].Charset != "" })
}
