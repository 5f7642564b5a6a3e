package connector

import (
	"cmp"
	"context"
)

// RowImage returns the source's global binlog_row_image. Unless that is FULL, fix says how to change it.
func (c *Connector) RowImage(ctx context.Context) (image, fix string, err error) {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return "", "", err
	}
	s.Close()
	image = cmp.Or(sv.Vars["binlog_row_image"], "FULL")
	if image != "FULL" {
		fix = sv.SetVariable("binlog_row_image", "FULL")
	}
	return image, fix, nil
}
