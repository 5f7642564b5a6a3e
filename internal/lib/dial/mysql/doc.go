// Package mysql logs in to a MySQL or MariaDB server with the credentials and certificates
// that are current at that moment.
//
// Unless TLS is configured or turned off, a login over TCP uses it if the server offers it, and verifies
// nothing. If a server older than MySQL 8.0 fails that handshake, the login continues on a new connection
// in clear text. The gate sees only that result, and later logins skip the handshake.
//
// Servers punish failed logins, and the application may share our address (I11: do not harm the
// source). After 100 failed handshakes in a row, a server blocks the whole host. The plugin
// connection_control delays each login of an account a second longer, and keeps the connection
// meanwhile, even if the client has left. So all logins of a process pass one gate.
//
// A refusal starts a pause. A TLS error or a blocked host pauses all logins with that address and
// those TLS files. Rejected credentials pause only the logins that also have that account and
// password. A changed file therefore ends a pause by no longer matching it.
//
// During a pause, [Dialer.Dial] returns the [Refusal] at once, so its caller can try another
// address. The first call after the pause starts a probe, which is one login on a goroutine of its
// own. If the probe is refused or unanswered, the pause doubles. A probe outlives callers that give
// up, because it must wait for a delayed answer however short their deadlines are. It ends with
// that answer or its timeout, and its connection is not used.
//
// connection_control also counts every other login that is greeted but gets no session, as in
// offline mode or at a connection limit. These start no pause. Instead, the account's logins take
// turns until one succeeds, and each waits for its answer as a probe does.
//
// # Terms
//
//   - Login pause: the time after a refused login in which a process does not try that login again.
//     It doubles with each refusal.
//   - Login gate: the code that keeps a process's login pauses, and decides which logins may reach
//     a server.
//   - Scope: the logins that a pause covers: those of one account and password, or all with the
//     same address and TLS files.
//   - Probe: the one login that is tried when a pause is over.
package mysql
