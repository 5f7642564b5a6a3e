package config

import (
	"net"
	"strings"
)

const zooKeeperAuthKey = "meta.zookeeper.auth"

// beyondLoopback reports whether other hosts can reach a listener.
func beyondLoopback(listen string) bool {
	host, _, err := net.SplitHostPort(listen)
	return err == nil && !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback()
}

func (r *report) checkCanalLogin(key string, k *Canal) {
	r.checkSecret(key+".password", k.Password, k.PasswordFile)
	hasPassword := k.Password != "" || k.PasswordFile != ""
	switch {
	case (k.User != "") != hasPassword:
		r.invalid(key, "user and password must be set together")
	case k.Auth != nil:
		r.require(*k.Auth == hasPassword, key+".auth", "must be true with a user and password, and false without").withFix("remove it")
	case !hasPassword && beyondLoopback(k.Listen):
		r.refuse(key+".listen", "other hosts could read and acknowledge all changes without a login").
			withFix(`set canal.user and canal.password, or accept that with "auth: false" under canal`)
	}
}

func (r *report) checkZooKeeperLogin(z *MetaZooKeeper) {
	if z.Auth == nil && !z.DisableAuth {
		r.refuse(zooKeeperAuthKey, "without a login, every ZooKeeper client could read and change the state, which has rows of snapshots").
			withFix(`add "auth: {user: binlogmq, password_file: FILE}" under meta.zookeeper, or accept that with "auth: false"`)
	}
	if z.Auth == nil {
		return
	}
	r.require(z.Auth.User != "" && !strings.Contains(z.Auth.User, ":"), zooKeeperAuthKey+".user", "required, and must not contain a colon")
	r.checkSecret(zooKeeperAuthKey+".password", z.Auth.Password, z.Auth.PasswordFile)
}
