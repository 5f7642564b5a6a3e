package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/adminsocket"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	probeTimeout   = 5 * time.Second
	requestTimeout = 30 * time.Second
	maxResponse    = 128 << 20 // the status has an entry for each table of a sink with auto_repair
)

// adminURL returns the base URL of the running process, the path of its socket, or "" if it is unknown.
func (o *Operator) adminURL() string {
	if o.socketDir != "" {
		return adminsocket.Path(o.socketDir)
	}
	scheme := "http://"
	if o.Config.Admin.TLS != nil {
		scheme = "https://"
	}
	if base := o.AdminURL; base != "" {
		if !strings.Contains(base, "://") {
			base = scheme + base
		}
		return strings.TrimRight(base, "/")
	}
	_, port, err := net.SplitHostPort(o.Config.Admin.Listen)
	if err != nil || port == "0" {
		return ""
	}
	return factory.DashboardURL(o.Config.Admin.Listen, o.Config.Admin.TLS != nil)
}

// probe returns the health report of the process at the admin address, or nil.
func (o *Operator) probe(ctx context.Context) *admin.Report {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var report admin.Report
	if _, body, err := o.send(ctx, "/healthz", "", nil); err != nil || json.Unmarshal(body, &report) != nil {
		return nil
	}
	return &report
}

// Attach is for a configuration file that is invalid. It reports whether the sections admin and meta
// lead to the process that runs this file, and then restricts the operator to that process.
func (o *Operator) Attach(ctx context.Context, path string) bool {
	cfg, err := config.LoadAdmin(path)
	if err != nil {
		return false
	}
	o.Config = cfg
	if token, _ := o.adminToken(ctx); token == "" || o.probe(ctx) == nil {
		o.useSocket(ctx)
	}
	// With an address, no operation falls back to the saved state.
	if o.AdminURL = o.adminURL(); o.AdminURL == "" {
		return false
	}
	process := o.probe(ctx)
	o.verified = o.AnyProcess || process != nil && sameContent(process.Config, path)
	return o.verified
}

// findProcess returns the status of a process that runs the destination (any
// configured one for "") and that the state's lock might not reveal: a relative
// directory depends on the working directory, and AdminURL may name another host.
func (o *Operator) findProcess(ctx context.Context, destination string) *admin.Report {
	if m := o.Config.Meta; m.Shared() || filepath.IsAbs(m.File.Directory) && o.AdminURL == "" {
		return nil
	}
	report := o.probe(ctx)
	if report == nil && o.useSocket(ctx) {
		report = o.probe(ctx)
	}
	if report == nil {
		return nil
	}
	if report.Deployment != "" && report.Deployment != o.Config.Deployment && o.AdminURL == "" {
		return nil
	}
	names := o.destinations(destination)
	if !slices.ContainsFunc(report.Destinations, func(d admin.Destination) bool { return slices.Contains(names, d.Name) }) {
		return nil
	}
	return report
}

// verifyProcess refuses a process that only happens to listen at the address.
func (o *Operator) verifyProcess(ctx context.Context) error {
	if o.verified || o.Config.Path() == "" || o.AnyProcess {
		return nil
	}
	report := o.probe(ctx)
	if report == nil {
		return nil // the request itself reports that
	}
	if o.verified = report.StateLocation == "" || o.usesConfiguredState(report); o.verified {
		return nil
	}
	return errcode.ControlOtherState.Errorf("the process at %s uses the state in %s, but %s names %s", o.adminURL(), report.StateLocation, o.Config.Path(), o.stateLocation())
}

func (o *Operator) usesConfiguredState(process *admin.Report) bool {
	own, other := o.stateLocation(), process.StateLocation
	dir := o.Config.Meta.File.Directory
	switch remote := o.AdminURL != ""; {
	case o.Config.Meta.Shared() && remote: // another node may reach the store under another name
		return path.Base(own) == path.Base(other)
	case o.Config.Meta.Shared() || filepath.IsAbs(dir):
		return own == other || sameFile(own, other)
	case remote || process.Config == "" || sameFile(process.Config, o.Config.Path()):
		// Only the process knows its working directory.
		return strings.HasSuffix(other, strings.TrimLeft(filepath.Clean(dir), "./"))
	}
	for _, named := range []string{own, filepath.Join(filepath.Dir(o.Config.Path()), dir)} {
		if _, err := os.Stat(named); err == nil {
			return sameFile(named, other)
		}
	}
	return sameContent(process.Config, o.Config.Path()) // a copy of the process's file, without state of its own
}

func sameContent(a, b string) bool {
	first, errA := os.ReadFile(a)
	second, errB := os.ReadFile(b)
	return errA == nil && errB == nil && bytes.Equal(first, second)
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// callProcess calls a route of the destination in the admin API.
func (o *Operator) callProcess(ctx context.Context, destination, route string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return o.callAPI(ctx, "/api/destinations/"+url.PathEscape(destination)+route, request, response)
}

// callAPI uses the listener if there is a token for it, and else the socket.
func (o *Operator) callAPI(ctx context.Context, path string, request, response any) error {
	if o.AdminURL == "" {
		o.socketDir = "" // the process may have ended since the last call
	}
	token, err := o.adminToken(ctx)
	if token == "" {
		o.useSocket(ctx)
	}
	if o.socketDir != "" {
		return o.call(ctx, path, "", request, response)
	}
	if err != nil {
		return err
	}
	err = o.call(ctx, path, token, request, response)
	rejection, _ := errors.AsType[*Rejection](err)
	lacksToken := rejection != nil && errcode.Parse(rejection.Answer).Code == errcode.AdminTokenRequired
	if !lacksToken && !o.isStopped(err) {
		return err
	}
	// The process may have started before the file got its listener or token.
	if o.useSocket(ctx) {
		return o.call(ctx, path, "", request, response)
	}
	socketIsBlocked := lacksToken && !errors.Is(o.socketErr, adminsocket.ErrNoProcess)
	socketExplainsMore := socketIsBlocked || o.adminURL() == ""
	if socketExplainsMore && o.socketErr != nil {
		return errcode.CLIAdminUnreachable.Wrap(o.socketErr)
	}
	return err
}

// call sends one request to [Operator.adminURL].
func (o *Operator) call(ctx context.Context, path, token string, request, response any) error {
	if err := o.verifyProcess(ctx); err != nil {
		return err
	}
	status, body, err := o.send(ctx, path, token, request)
	if err != nil {
		fix := "start it with admin.listen and a token, or pass its address with --admin"
		if o.adminURL() != "" {
			fix = "start it with: binlogmq run; or pass its address with --admin"
		}
		return errcode.CLIAdminUnreachable.Errorf("cannot reach the running process: %w", err).WithFix(fix)
	}
	if status < http.StatusMultipleChoices && json.Unmarshal(body, response) == nil {
		return nil
	}
	var answer admin.Answer
	if json.Unmarshal(body, &answer) != nil || answer.Error == "" {
		return errcode.CLIAdminUnreachable.Errorf("%s is not a binlogmq admin server (HTTP %d)", o.adminURL(), status).WithFix("check --admin, admin.listen and admin.tls")
	}
	return errcode.CLIAdminRejected.Wrap(&Rejection{o.adminURL(), status, answer.Error})
}

// Rejection is the running process's answer to a request that it refuses.
type Rejection struct {
	URL    string
	Status int
	Answer string
}

func (r *Rejection) Error() string {
	return fmt.Sprintf("%s rejected the request (HTTP %d): %s", r.URL, r.Status, r.Answer)
}

// Unwrap returns the answer as an error.
func (r *Rejection) Unwrap() error { return errcode.Received(r.Answer) }

// send posts request as JSON, or sends a GET if it is nil.
func (o *Operator) send(ctx context.Context, path, token string, request any) (status int, body []byte, err error) {
	base := o.adminURL()
	if base == "" {
		return 0, nil, errors.New("its address is unknown")
	}
	if o.socketDir != "" {
		base = "http://localhost"
	}
	method := http.MethodGet
	if request != nil {
		method = http.MethodPost
		if body, err = json.Marshal(request); err != nil {
			return 0, nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if o.Local {
		query := req.URL.Query()
		query.Set("local", "true")
		req.URL.RawQuery = query.Encode()
	}
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	transport, err := o.transport(req.URL.Hostname())
	if err != nil {
		return 0, nil, err
	}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	return resp.StatusCode, body, err
}

func (o *Operator) transport(host string) (*http.Transport, error) {
	if dir := o.socketDir; dir != "" {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return adminsocket.Dial(ctx, dir) }
		return &http.Transport{DisableKeepAlives: true, DialContext: dial}, nil
	}
	tlsConfig, err := o.adminTLS(host)
	return &http.Transport{DisableKeepAlives: true, TLSClientConfig: tlsConfig, DialContext: (&net.Dialer{Timeout: requestTimeout}).DialContext}, err
}
