import com.sun.tools.attach.VirtualMachine;
import java.util.Scanner;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** Prints how many bytes consumers have fetched from the topic in each line of input. Its argument is the Kafka broker's pid. */
public class FetchedBytes {
    public static void main(String[] args) throws Exception {
        var address = new JMXServiceURL(VirtualMachine.attach(args[0]).startLocalManagementAgent());
        var broker = JMXConnectorFactory.connect(address).getMBeanServerConnection();
        for (var topics = new Scanner(System.in); topics.hasNextLine(); ) {
            var meter = new ObjectName("kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,topic=" + topics.nextLine());
            System.out.println(broker.isRegistered(meter) ? broker.getAttribute(meter, "Count") : 0);
        }
    }
}
