//go:build integration

package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// testCluster starts nodes that publish one shop to one file.
type testCluster struct {
	shop
	t   *testing.T
	out config.Sink
	cfg *config.Config
}

// withEachStore runs test with each shared state store, or in the quick tier only with quickStore.
func withEachStore(t *testing.T, quickStore string, test func(*testing.T, testCluster)) {
	t.Parallel()
	for _, store := range testenv.ByTier([]string{quickStore}, []string{"mysql", "zookeeper"}) {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			c := testCluster{shop: newShop(t), t: t, out: valuesSink(t, "out")}
			c.cfg = newConfig(t, c.destination(c.out))
			c.cfg.OnFailure = config.FailureWait
			c.cfg.Meta = config.Meta{MySQL: &config.MetaMySQL{Address: []string{c.Addr}, User: c.User, Password: config.Secret(c.Password), Database: c.Database()}}
			if store == "zookeeper" {
				useZooKeeper(t, c.cfg)
			}
			test(t, c)
		})
	}
}

// join starts a node. One of weight 0 hands its destinations to any other that offers to run them.
func (c testCluster) join(name string, weight int, changes ...func(*config.Config)) *reloadable {
	cfg, err := c.cfg.Resolve()
	must(c.t, err)
	if m := cfg.Meta.MySQL; m != nil {
		m.Node = name
		m.Weight = &weight
		m.RebalanceDelay = config.Duration(time.Second)
	} else {
		cfg.Meta.ZooKeeper.Node = name
		cfg.Meta.ZooKeeper.Weight = &weight
		cfg.Meta.ZooKeeper.RebalanceDelay = config.Duration(time.Second)
	}
	for _, change := range changes {
		change(cfg)
	}
	return launchReloadable(c.t, cfg)
}

func (c testCluster) advertising(cfg *config.Config) {
	address := testenv.FreeAddresses(c.t, 1)[0]
	cfg.Admin = config.Admin{Listen: address, Advertise: address, Token: "s3cret"}
}

func hasFailed(d admin.Destination) bool { return d.Phase == string(failed) }

func standsByFor(owner string) func(admin.Destination) bool {
	return func(d admin.Destination) bool { return d.State == admin.Standby && d.OwnerNode == owner && d.Healthy() }
}

func (e *testEngine) awaitRollout() {
	e.t.Helper()
	eventually(e.t, "the rollout probe", func() bool { return e.member.rollout.verdict() == nil })
}

func missingKey(s shop) []config.KeyColumns {
	return []config.KeyColumns{{Table: s.name + ".items", Columns: []string{"missing"}}}
}

func TestClusterKeepsAStopWithItsOwner(t *testing.T) {
	withEachStore(t, "mysql", func(t *testing.T, c testCluster) {
		c.cfg.Destinations[0].Sinks[0].KeyColumns = missingKey(c.shop)
		a := c.join("a", 1)
		a.await("the source", connected)
		b := c.join("b", 1)
		b.await("the owner", standsByFor("a"))
		c.insert(1)
		a.await("the stop", hasFailed)
		b.awaitRollout()

		_, _, release, err := state.Take(t.Context(), a.cfg, nil, c.name) // as a command that edits a cursor
		must(t, err)
		must(t, release())
		_, err = a.Recover(t.Context(), c.name, admin.RecoverRequest{Choice: "skip"})
		must(t, err)
		a.await("the recovery", func(d admin.Destination) bool { return d.Connected && d.Healthy() })
		c.insert(2)
		a.await("the next stop", hasFailed)
		a.edit(func(_ *config.Config, d *config.Destination) { d.Ring.Events *= 2 })
		_, err = a.Reload(t.Context(), admin.ReloadRequest{Force: true})
		must(t, err)
		a.await("the stop after a reload", hasFailed)
		if b.logged("lease acquired") > 0 {
			t.Fatal("the stop has moved")
		}
		wantCode(t, a.stop(), errcode.SinkKeyColumnMissing)
		b.await("the takeover", hasFailed)
	})
}

func TestClusterExitsOnceAllDestinationsHaveStopped(t *testing.T) {
	withEachStore(t, "zookeeper", func(t *testing.T, c testCluster) {
		c.cfg.OnFailure = config.FailureExit
		other := c.destination(fileSink(t, "out"))
		other.Name += "-2"
		c.cfg.Destinations = append(c.cfg.Destinations, other)
		for _, d := range c.cfg.Destinations {
			d.Sinks[0].KeyColumns = missingKey(c.shop)
		}
		nodes := []*reloadable{c.join("a", 1), c.join("b", 1)}
		eventually(t, "one destination on each node", func() bool {
			return slices.ContainsFunc(nodes[0].Status().Destinations, connected) && slices.ContainsFunc(nodes[1].Status().Destinations, connected)
		})
		c.insert(1)
		for _, node := range nodes {
			eventually(t, "the exit", node.scope.stopping)
			wantCode(t, node.result(), errcode.SinkKeyColumnMissing)
		}
	})
}

func TestClusterNodeStandsByAgainAfterAFailure(t *testing.T) {
	withEachStore(t, "zookeeper", func(t *testing.T, c testCluster) {
		var allow func(bool)
		a := c.join("a", 1, func(cfg *config.Config) { allow = lockedAccount(t, c.shop, &cfg.Destinations[0]) })
		a.await("the failed login", hasFailed)
		b := c.join("b", 0)
		a.await("standby", standsByFor("b"))
		b.await("the source", connected)
		c.insert(1)
		eventually(t, "a failed check", func() bool { return a.logged("could not run the destination") > 0 })
		if b.logged("handing over") > 0 {
			t.Fatal("the destination went back to a node that cannot run it")
		}
		allow(true)
		must(t, b.stop())
		c.insert(2)
		awaitIDs(t, "1 2", c.out)
		must(t, a.stop())
	})
}

func TestClusterRolloutProbe(t *testing.T) {
	withEachStore(t, "mysql", func(t *testing.T, c testCluster) {
		allow := lockedAccount(t, c.shop, &c.cfg.Destinations[0])
		allow(true)
		old := c.join("old", 0, c.advertising)
		old.awaitRollout()
		old.await("the source", connected)

		bad := c.join("bad", 1, c.advertising, func(cfg *config.Config) { cfg.Destinations[0].Sinks[0].File.Path += "/missing/out" })
		eventually(t, "a failed check", func() bool { return bad.logged("FILE_OPEN_FAILED") > 0 })

		allow(false) // the owner's connection stays open, but no node could make a new one
		c.join("next", 0, c.advertising).awaitRollout()
		allow(true)
		if bad.member.rollout.verdict() == nil || bad.logged("lease acquired") > 0 {
			t.Fatal("a node with an unusable sink has passed, or taken over")
		}
		c.join("good", 1, c.advertising).await("the handover", connected)
		c.insert(1)
		awaitIDs(t, "1", c.out)
	})
}

func TestClusterReloadClaimsOnlyWhatItDid(t *testing.T) {
	withEachStore(t, "zookeeper", func(t *testing.T, c testCluster) {
		a := c.join("a", 1, c.advertising)
		a.await("the source", connected)
		b := c.join("b", 0, c.advertising)
		b.await("the owner", standsByFor("a"))
		check := func(node *reloadable, topic string) admin.ReloadResult {
			node.edit(func(_ *config.Config, d *config.Destination) { d.Sinks[0].Topic = topic })
			result, err := node.Reload(t.Context(), admin.ReloadRequest{DryRun: true})
			must(t, err)
			return result
		}
		standby := check(b, "checked")
		if len(standby.Actions) > 0 || !slices.Equal(standby.NotChecked, []admin.NotChecked{{Destination: c.name, Owner: "a"}}) {
			t.Errorf("the standby answers %+v", standby)
		}
		apply := admin.ReloadRequest{Digest: standby.Digest}
		check(a, "other")
		if _, err := a.Reload(t.Context(), apply); err == nil {
			t.Fatal("other settings were applied")
		}
		check(a, "checked")
		a.edit(func(_ *config.Config, d *config.Destination) { d.Sinks[0].Topic = "unchecked" })
		a.reload(apply, "restart sink "+c.name+"/out")
		if topic := a.current.Load().Destinations[0].Sinks[0].Topic; topic != "checked" {
			t.Errorf("the topic is %q", topic)
		}
	})
}

func TestClusterChangesItsTokenOverTLS(t *testing.T) {
	withEachStore(t, "mysql", func(t *testing.T, c testCluster) {
		certs := testenv.NewCertificates(t)
		secure := func(cfg *config.Config) { cfg.Admin.TLS = &config.ServerTLS{Cert: certs.Cert, Key: certs.Key} }
		nodes := []*reloadable{c.join("a", 1, c.advertising, secure), c.join("b", 0, c.advertising, secure)}
		command := func() *operator.Operator { return &operator.Operator{Config: nodes[1].current.Load()} }
		bothAnswer := func() bool {
			report, err := command().Status(t.Context())
			return err == nil && len(report.Nodes) == 2 && report.Nodes[0].URL != "" && report.Healthy()
		}
		eventually(t, "both nodes", bothAnswer)
		for _, node := range nodes {
			node.edit(func(cfg *config.Config, _ *config.Destination) { cfg.Admin.Token = "new" })
		}
		result, err := command().Reload(t.Context(), admin.ReloadRequest{})
		if err != nil || len(result.Errors) > 0 {
			t.Fatalf("got %+v, %v", result, err)
		}
		eventually(t, "both nodes, with the new token", bothAnswer)
	})
}
