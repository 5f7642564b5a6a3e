package migrate

import "testing"

func TestTopicCreationGroups(t *testing.T) {
	const base = connectorBase + `topic.creation.default.partitions=3
topic.creation.default.cleanup.policy=compact
topic.creation.groups=orders,logs
topic.creation.orders.include=db\\.shop\\.(orders|items_.*)
topic.creation.orders.exclude=.*_old
topic.creation.orders.partitions=24
topic.creation.logs.include=db.log.+
topic.creation.logs.replication.factor=2
topic.creation.logs.retention.ms=1000
`
	for _, c := range [][2]string{
		{base, `topics: partitions: 3 groups: - match: [db.shop.orders, db.shop.items_*, '!*_old'] partitions: 24 - match: ... log?* ... ` +
			`replication_factor: 2 configs: retention.ms: "1000" - match: ['*'] configs: cleanup.policy: compact ... mapped topic.creation.orders.exclude`},
		{base + "topic.creation.groups=", "topics: partitions: 3 configs: cleanup.policy: compact ... unsupported topic.creation.orders.partitions"},
		{base + "topic.creation.orders.exclude=.*_[0-9]+", "unsupported topic.creation.orders.exclude: the group is left out ... unsupported topic.creation.orders.partitions"},
		{base + "topic.creation.orders.include=(?i)db.orders", "ignores case"},
		{base + "topic.creation.orders.include=", "unsupported topic.creation.orders.partitions"},
		{base + "topic.creation.orders.partitions=-1", "gets the default group's value"},
		{base + "topic.creation.default.include=a", "unnecessary topic.creation.default.include"},
	} {
		expect(t, describe(t, Input{}, c[0]), c[1])
	}
}
