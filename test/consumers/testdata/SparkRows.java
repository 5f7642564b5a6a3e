import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.spark.sql.Encoders;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.functions;

/** Parses JSON lines with Spark's from_json, and answers one input line with the rows under that name. Arguments: SCHEMA FILE */
public class SparkRows {
  public static void main(String[] args) throws Exception {
    SparkSession spark = SparkSession.builder().master("local[1]")
        .config("spark.ui.enabled", false)
        .config("spark.driver.host", "127.0.0.1")
        .config("spark.sql.datetime.java8API.enabled", true)
        .getOrCreate();
    var parsed = functions.from_json(functions.col("value"), args[0], Map.of("timeZone", "UTC"));
    var messages = spark.createDataset(Files.readAllLines(Path.of(args[1])), Encoders.STRING());
    List<Map<String, String>> rows = new ArrayList<>();
    for (Row row : messages.select(parsed.as("row")).select("row.*").collectAsList()) {
      Map<String, String> values = new HashMap<>();
      for (String column : row.schema().fieldNames()) {
        values.put(column, text(row.getAs(column)));
      }
      rows.add(values);
    }
    try (PrintStream answers = new PrintStream("/dev/fd/3", "UTF-8")) {
      answers.println(new ObjectMapper().writeValueAsString(Map.of(new Scanner(System.in).next(), rows)));
    }
    spark.stop();
  }

  private static String text(Object value) {
    if (value instanceof byte[] bytes) {
      return HexFormat.of().withUpperCase().formatHex(bytes);
    }
    if (value instanceof scala.collection.Seq<?> items) {
      return items.mkString(",");
    }
    return value == null ? null : value.toString();
  }
}
