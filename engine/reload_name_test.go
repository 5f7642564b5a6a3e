package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestReloadKeepsADefaultName(t *testing.T) {
	for keys, refused := range map[string]bool{
		`source: "mysql://u@db", tables: ["shop.*", "crm.*"]`:             true,
		`source: "mysql://u@db/crm"`:                                      true,
		`source: "mysql://u@other/shop"`:                                  false,
		`name: shop, source: "mysql://u@db", tables: ["shop.*", "crm.*"]`: false,
		`name: crm, source: "mysql://u@db/crm"`:                           false,
	} {
		cfg, err := config.Parse([]byte("destinations: [{"+keys+", sinks: [{kafka: {brokers: k}}]}]"), nil)
		must(t, err)
		running := []*supervisor{{name: "shop"}}
		e := new(Engine)
		e.supervisorList.Store(&running)
		plan := &reloadPlan{cfg: cfg}
		if cfg.FindDestination("shop") == nil {
			plan.removed = running
		}
		err = e.checkDefaultName(plan)
		if (err != nil) != refused || refused && !strings.Contains(fmt.Sprint(err), "`name: shop`") {
			t.Errorf("%s: %v", keys, err)
		}
	}
}
