import com.fasterxml.jackson.databind.ObjectMapper;
import io.debezium.config.Configuration;
import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.io.File;
import java.lang.management.ManagementFactory;
import java.util.Map;
import java.util.Properties;
import javax.management.ObjectName;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.Converter;

/**
 * Runs one Debezium engine for each connector file in the arguments, and publishes to Kafka as a Connect worker does.
 * Prints a line once all are streaming, and runs until it is killed.
 */
public class DebeziumProducers {
  static Converter converter(Properties options, String side) throws Exception {
    Converter converter = (Converter) Class.forName(options.getProperty(side + ".converter")).getConstructor().newInstance();
    converter.configure(Configuration.from(options).subset(side + ".converter.", true).asMap(), side.equals("key"));
    return converter;
  }

  static void start(String file) throws Exception {
    Properties options = new ObjectMapper().readValue(new File(file), Properties.class);
    options.put("offset.storage.file.filename", file + ".offsets");
    options.put("record.processing.threads", "1");
    options.put("schema.history.internal", "io.debezium.relational.history.MemorySchemaHistory");
    Converter keys = converter(options, "key"), values = converter(options, "value");
    var producer = new KafkaProducer<byte[], byte[]>(Map.<String, Object>of("bootstrap.servers", options.get("bootstrap.servers")),
        new ByteArraySerializer(), new ByteArraySerializer());
    DebeziumEngine<?> engine = DebeziumEngine.create(Connect.class).using(options)
        .using((success, message, error) -> {
          new Exception(file + ": " + message, error).printStackTrace();
          System.exit(1);
        })
        .notifying((events, committer) -> {
          for (var event : events) {
            if (event != null) {
              SourceRecord r = event.value();
              producer.send(new ProducerRecord<>(r.topic(), keys.fromConnectData(r.topic(), r.keySchema(), r.key()),
                  values.fromConnectData(r.topic(), r.valueSchema(), r.value())));
              committer.markProcessed(event);
            }
          }
          producer.flush();
          committer.markBatchFinished();
        })
        .build();
    new Thread(engine).start();
    var beans = ManagementFactory.getPlatformMBeanServer();
    var metrics = new ObjectName("debezium.mysql:type=connector-metrics,context=streaming,server=" + options.get("topic.prefix"));
    while (!beans.isRegistered(metrics) || !(Boolean) beans.getAttribute(metrics, "Connected")) {
      Thread.sleep(50);
    }
  }

  public static void main(String[] args) throws Exception {
    for (String file : args) {
      start(file);
    }
    System.out.println("streaming");
  }
}
