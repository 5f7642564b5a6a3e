package pulsar

import (
	"context"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// namespacePolicies has those that can stop the sink, or delete its topics or subscriptions.
type namespacePolicies struct {
	AllowsNewSchemas *bool `json:"is_allow_auto_update_schema"`          // nil: the broker's default
	ExpiryMinutes    int64 `json:"subscription_expiration_time_minutes"` // 0: none, or the broker's default
	Inactive         struct {
		Mode    string `json:"inactiveTopicDeleteMode"`
		Enabled bool   `json:"deleteWhileInactive"`
	} `json:"inactive_topic_policies"`
}

func (p namespacePolicies) subscriptionExpiry() time.Duration {
	return time.Duration(p.ExpiryMinutes) * time.Minute
}

func (a *admin) policies(ctx context.Context, namespace string) (p namespacePolicies, err error) {
	err = a.get(ctx, "namespaces/"+namespace, &p)
	return p, err
}

func allowSchemas(namespace string) string {
	return "run pulsar-admin namespaces set-is-allow-auto-update-schema --enable " + namespace
}

func (c *checker) checkInactiveTopics(namespace string) {
	inactive := c.policies[namespace].Inactive
	if inactive.Enabled && inactive.Mode == "delete_when_subscriptions_caught_up" {
		c.warn(namespace, "the namespace deletes idle topics whose subscriptions have caught up, with their compacted rows",
			"run pulsar-admin namespaces remove-inactive-topic-policies "+namespace)
	}
}

// checkSubscriptionExpiry warns of an expiry that ends the hold early. Only a running sink prevents that.
func (c *checker) checkSubscriptionExpiry(namespace string) {
	expiry := c.policies[namespace].subscriptionExpiry()
	if c.opt.Hold == nil || expiry <= 0 || expiry >= c.opt.Hold.Time.Value() {
		return
	}
	problem := fmt.Sprintf("subscriptionExpirationTime is below hold.time, so the broker drops the held messages once binlogmq has been stopped for up to %v", expiry)
	minutes := (c.opt.Hold.Time.Value() + time.Minute - 1) / time.Minute
	c.warn(namespace, problem, fmt.Sprintf("run pulsar-admin namespaces set-subscription-expiration-time --time %d %s", minutes, namespace))
}

func (c *checker) checkFirstSchema(ctx context.Context, name topicName) {
	allowed := c.policies[name.namespace].AllowsNewSchemas
	if c.opt.SchemaType != nil && allowed != nil && !*allowed && !c.admin.hasSchema(ctx, name) {
		c.fail(name.full, errcode.SinkSchemaRejected.New("the topic has no schema, and its namespace forbids new ones").WithFix(allowSchemas(name.namespace)))
	}
}
