package migrate

import (
	"encoding/csv"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
)

var (
	// flatObject matches a JSON object that contains no other.
	flatObject = regexp.MustCompile(`\{(?:\s*"[^"]*"\s*:\s*(?:"(?:[^"\\]|\\.)*"|[\w.+-]+)\s*,?)+\s*\}`)
	// completeGTIDs matches a MySQL GTID set in which each server starts at 1.
	completeGTIDs = regexp.MustCompile(`^(?:[[:xdigit:]-]{36}:1\b[^,]*,?)+$`)
)

// startPosition prefers GTIDs, which survive a failover. A tool that began at a
// file offset saves only the GTIDs that it has seen, and such a set would replay the rest.
func startPosition(gtids, file, offset string) string {
	gtids = strings.Join(strings.Fields(strings.ReplaceAll(gtids, `\n`, "")), "")
	if completeGTIDs.MatchString(gtids) || file == "" {
		return "gtid:" + gtids
	}
	return file + ":" + offset
}

// savedPosition finds the connector's last offset. Connect's REST API, its offsets
// topic and its binary offsets file all have a partition object before each offset object.
func (d *debezium) savedPosition(text string) (string, error) {
	var last map[string]any
	server := d.prefix
	for _, object := range flatObject.FindAllString(text, -1) {
		var fields map[string]any
		decoder := json.NewDecoder(strings.NewReader(object))
		decoder.UseNumber()
		if decoder.Decode(&fields) != nil {
			continue
		}
		if fields["server"] != nil {
			server = optionText(fields["server"])
		}
		if server == d.prefix && (fields["file"] != nil && fields["pos"] != nil || fields["gtids"] != nil) {
			last = fields
		}
	}
	if last == nil {
		return "", errcode.Errorf("no offset for the server %q", d.prefix).
			WithFix("pass the response of GET /connectors/NAME/offsets, the offsets topic with its keys, or the offsets file")
	}
	if !slices.Contains([]string{"", "false", "incremental"}, strings.ToLower(optionText(last["snapshot"]))) && optionText(last["snapshot_completed"]) != "true" {
		return "", errcode.New("the connector has not finished its snapshot").WithFix("let it finish, or omit --offsets to take a new snapshot")
	}
	if last["incremental_snapshot_collections"] != nil {
		d.warn("an incremental snapshot is unfinished; repeat it with binlogmq snapshot start")
	}
	return startPosition(optionText(last["gtids"]), optionText(last["file"]), optionText(last["pos"])), nil
}

// maxwellPosition finds a client's row in a printout of Maxwell's positions table.
func maxwellPosition(text, client string) (string, error) {
	if len(text) > maxPositionsBytes {
		return "", userfile.TooLarge("the printout", maxPositionsBytes)
	}
	rows := slices.DeleteFunc(parseTable(text), func(row map[string]string) bool {
		id, named := row["client_id"]
		return named && id != client || row["binlog_position"]+row["gtid_set"] == ""
	})
	switch len(rows) {
	case 0:
		return "", errcode.Errorf("no position for the client_id %q", client).WithFix("pass the output of SELECT * FROM maxwell.positions, with column names")
	case 1:
		return startPosition(rows[0]["gtid_set"], rows[0]["binlog_file"], rows[0]["binlog_position"]), nil
	}
	return "", errcode.Errorf("the client_id %q has positions on %d servers", client, len(rows)).WithFix("pass only the row with the source's server_id")
}

var (
	verticalRow   = regexp.MustCompile(`\*+ \d+\. row \*+`)
	verticalField = regexp.MustCompile(`(?m)^ *(\w+): (.*)`)
	wrappedGTIDs  = regexp.MustCompile(`,\n([[:xdigit:]]{8}-)`)
	tableHeader   = regexp.MustCompile(`(?m)^[|" ]*\w+[" ]*([\t|,;]).*(binlog_position|gtid_set|binlog_file)`)
)

// parseTable reads CSV and the mysql client's boxed, vertical and tab-separated output.
func parseTable(text string) (rows []map[string]string) {
	text = wrappedGTIDs.ReplaceAllString(text, ",$1")
	for _, block := range verticalRow.Split(text, -1)[1:] {
		row := map[string]string{}
		for _, m := range verticalField.FindAllStringSubmatch(block, -1) {
			row[m[1]] = cellText(m[2])
		}
		rows = append(rows, row)
	}
	header := tableHeader.FindStringSubmatchIndex(text)
	if header == nil {
		return rows
	}
	reader := csv.NewReader(strings.NewReader(text[header[0]:]))
	reader.Comma, reader.FieldsPerRecord, reader.LazyQuotes = rune(text[header[2]]), -1, true
	records, _ := reader.ReadAll() // these settings accept any text
	for i, record := range records {
		if i > 0 && len(record) == len(records[0]) {
			row := map[string]string{}
			for column, name := range records[0] {
				row[cellText(name)] = cellText(record[column])
			}
			rows = append(rows, row)
		}
	}
	return rows
}

func cellText(cell string) string {
	if cell = strings.TrimSpace(cell); cell == "NULL" {
		return ""
	}
	return cell
}
