import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.SimpleHeaderConverter;
import org.apache.kafka.connect.transforms.InsertHeader;

/**
 * Applies InsertHeader to a tombstone, and converts the header as a Connect worker would.
 *
 * <p>Each input line is a JSON object with the transform's settings. Each output line is a JSON
 * string with NAME=VALUE in Base64, or null if the transform fails or the value is null.
 */
public class ConnectInsertHeader {
  public static void main(String[] args) throws Exception {
    ObjectMapper json = new ObjectMapper();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      System.out.println(json.writeValueAsString(insert(json.readerForMapOf(String.class).readValue(line))));
    }
  }

  private static String insert(Map<String, String> settings) {
    try (InsertHeader<SourceRecord> transform = new InsertHeader<>()) {
      transform.configure(settings);
      Header h = transform.apply(new SourceRecord(null, null, "t", null, null)).headers().iterator().next();
      byte[] value = new SimpleHeaderConverter().fromConnectHeader("t", h.key(), h.schema(), h.value());
      String text = h.key() + "=" + new String(value, StandardCharsets.UTF_8);
      return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    } catch (RuntimeException e) {
      return null;
    }
  }
}
