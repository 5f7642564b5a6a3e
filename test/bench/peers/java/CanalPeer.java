import com.alibaba.fastjson2.JSON;
import com.alibaba.fastjson2.JSONWriter;
import com.alibaba.otter.canal.connector.core.producer.MQDestination;
import com.alibaba.otter.canal.connector.core.producer.MQMessageUtils;
import com.alibaba.otter.canal.connector.pulsarmq.producer.CanalPulsarMQProducer;
import com.alibaba.otter.canal.instance.core.CanalMQConfig;
import com.alibaba.otter.canal.instance.manager.CanalInstanceWithManager;
import com.alibaba.otter.canal.instance.manager.model.Canal;
import com.alibaba.otter.canal.instance.manager.model.CanalParameter;
import com.alibaba.otter.canal.protocol.Message;
import com.alibaba.otter.canal.server.CanalMQStarter;
import com.alibaba.otter.canal.server.embedded.CanalServerWithEmbedded;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;

/**
 * Runs Canal's embedded server with its Pulsar producer. The argument is a properties file.
 *
 * <p>Canal's own producer waits for each message, so the client never has two to batch. This one
 * builds the same flat messages, and waits only once for all those of a fetch.
 */
public class CanalPeer extends CanalPulsarMQProducer {
    private static final String DESTINATION = "bench";

    private final Producer<byte[]> batching;
    private final RandomAccessFile counter;
    private long confirmedRows;

    CanalPeer(Properties settings) throws IOException {
        init(settings);
        batching = client.newProducer()
            .topic(settings.getProperty("topic"))
            .batchingMaxPublishDelay(5, TimeUnit.MILLISECONDS)
            .batchingMaxBytes(256 << 10)
            .blockIfQueueFull(true)
            .create();
        counter = new RandomAccessFile(settings.getProperty("counter"), "rw");
    }

    @Override
    public void send(MQDestination destination, String topic, Message fetched) {
        var receipts = new ArrayList<CompletableFuture<?>>();
        var entries = MQMessageUtils.buildMessageData(fetched, buildExecutor);
        for (var message : MQMessageUtils.messageConverter(entries, fetched.getId())) {
            receipts.add(batching.sendAsync(JSON.toJSONBytes(message, JSONWriter.Feature.WriteNulls)));
            if (message.getData() != null) {
                confirmedRows += message.getData().size();
            }
        }
        try {
            batching.flush();
            receipts.forEach(CompletableFuture::join);
            counter.getChannel().write(ByteBuffer.allocate(Long.BYTES).putLong(0, confirmedRows), 0);
        } catch (IOException | RuntimeException e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1); // Canal would send the rows again
        }
    }

    /** Returns the settings of Canal's default file-instance.xml, without a history of tables. */
    static CanalParameter instance(Properties settings) {
        var p = new CanalParameter();
        p.setSourcingType(CanalParameter.SourcingType.MYSQL);
        p.setDbAddresses(List.of(new InetSocketAddress(settings.getProperty("host"), Integer.parseInt(settings.getProperty("port")))));
        p.setDbUsername("repl");
        p.setDbPassword("repl");
        p.setDefaultDatabaseName("");
        p.setConnectionCharset("UTF-8");
        p.setConnectionCharsetNumber((byte) 33);
        p.setSlaveId(6711L);
        p.setPositions(List.of(settings.getProperty("position")));
        p.setHaMode(CanalParameter.HAMode.HEARTBEAT);
        p.setDetectingEnable(false);
        p.setTsdbEnable(false);
        p.setFilterTableError(false);
        p.setBlackFilter("");
        p.setParallel(true);

        p.setMetaMode(CanalParameter.MetaMode.LOCAL_FILE);
        p.setDataDir(".");
        p.setMetaFileFlushPeriod(1000);
        p.setIndexMode(CanalParameter.IndexMode.MEMORY_META_FAILBACK);

        p.setStorageMode(CanalParameter.StorageMode.MEMORY);
        p.setStorageBatchMode(CanalParameter.BatchMode.MEMSIZE);
        p.setMemoryStorageBufferSize(16384);
        p.setMemoryStorageBufferMemUnit(1024);
        p.setMemoryStorageRawEntry(false); // as Canal's launcher sets it for flat messages
        return p;
    }

    public static void main(String[] args) throws Exception {
        var settings = new Properties();
        try (var in = Files.newBufferedReader(Path.of(args[0]))) {
            settings.load(in);
        }
        var canal = new Canal();
        canal.setId(1L);
        canal.setName(DESTINATION);
        canal.setCanalParameter(instance(settings));

        var server = CanalServerWithEmbedded.instance();
        server.setCanalInstanceGenerator(destination -> new CanalInstanceWithManager(canal, "bench\\..*") {
            {
                mqConfig = new CanalMQConfig();
                mqConfig.setTopic(settings.getProperty("topic"));
            }
        });
        var producer = new CanalPeer(settings);
        server.start();
        server.start(DESTINATION);
        new CanalMQStarter(producer).start(DESTINATION);
        Thread.currentThread().join();
    }
}
