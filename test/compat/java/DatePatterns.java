import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;

/**
 * Formats MySQL's dates and times with DateTimeFormatter.
 *
 * <p>Each input line has a type, a pattern, a zone and a value, separated by tabs. A TIMESTAMP is in UTC.
 */
public class DatePatterns {
    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] fields = line.split("\t");
            String iso = fields[3].replace(' ', 'T');
            TemporalAccessor value = switch (fields[0]) {
                case "date" -> LocalDate.parse(iso);
                case "time" -> LocalTime.parse(iso);
                case "datetime" -> LocalDateTime.parse(iso);
                default -> LocalDateTime.parse(iso).toInstant(ZoneOffset.UTC).atZone(ZoneId.of(fields[2]));
            };
            out.println(DateTimeFormatter.ofPattern(fields[1]).format(value));
        }
    }
}
