import org.apache.kafka.connect.cli.ConnectStandalone;

/** Runs a standalone Kafka Connect worker. Arguments: WORKER.properties CONNECTOR.json */
public class ConnectWorker {
  public static void main(String[] args) throws Exception {
    System.out.println("starting");
    ConnectStandalone.main(args);
  }
}
