package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) confirm(ctx context.Context) error {
	if a.yes {
		return nil
	}
	if answer, err := a.ask(ctx, "Type yes to continue", ""); err != nil || !strings.EqualFold(answer, "yes") {
		return errcode.CLINotConfirmed.New("not confirmed, so nothing was changed")
	}
	return nil
}

// ask reads one line. An empty line or the end of the input selects fallback.
func (a *app) ask(ctx context.Context, question, fallback string) (string, error) {
	if fallback != "" {
		question += " [" + fallback + "]"
	}
	fmt.Fprintf(a.out, "%s: ", question)
	line, err := interruptible(ctx, func() ([]byte, error) { return a.answers.ReadBytes('\n') })
	if _, echoed := terminalOf(a.stdin); err != nil || !echoed {
		fmt.Fprintln(a.out)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	return cmp.Or(strings.TrimSpace(line), fallback), nil
}

// askPassword reads a line without echo. Without a terminal it returns "".
func (a *app) askPassword(ctx context.Context) (string, error) {
	fd, ok := terminalOf(a.stdin)
	if !ok {
		return "", nil
	}
	before, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(fd, before) }() // an interrupt would leave echo off
	fmt.Fprint(a.errs, "MySQL password (Enter for none): ")
	defer fmt.Fprintln(a.errs)
	return interruptible(ctx, func() ([]byte, error) { return term.ReadPassword(fd) })
}

func terminalOf(stream any) (fd int, ok bool) {
	f, ok := stream.(*os.File)
	if !ok {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}

// interruptible lets Ctrl-C end a prompt. A read from standard input cannot be
// canceled, so its goroutine then lasts until the process exits.
func interruptible(ctx context.Context, read func() ([]byte, error)) (string, error) {
	var line []byte
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return string(line), err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}
