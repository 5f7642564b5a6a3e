import java.io.PrintStream;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;

/**
 * Runs Flink SQL queries in embedded clusters, and adds up their changelogs.
 *
 * <p>Arguments: DIRECTORY. Each input line is "create JOB JSON", "start JOB", "stop JOB" or "read JOB", and gets the
 * job's results as its answer. A job stops with a savepoint, and starts from it.
 */
public class FlinkJobs {
  public record Definition(List<String> script, Map<String, String> queries) {}

  private record Output(String job, String query, Map<String, String> row) {}

  private static final Pattern SET = Pattern.compile("SET '(.*)' = '(.*)'");
  private static final Map<Output, Integer> counts = new ConcurrentHashMap<>();

  public static void main(String[] args) throws Exception {
    try {
      serve(args);
    } catch (Exception e) {
      e.printStackTrace();
    }
    System.exit(1); // the clusters' threads would keep the JVM alive
  }

  private static void serve(String[] args) throws Exception {
    Map<String, JobClient> jobs = new HashMap<>();
    Map<String, String> savepoints = new HashMap<>();
    Map<String, Definition> definitions = new HashMap<>();
    PrintStream answers = new PrintStream("/dev/fd/3", "UTF-8");
    for (Scanner commands = new Scanner(System.in); commands.hasNext(); ) {
      String command = commands.next(), job = commands.next();
      if (command.equals("create")) {
        definitions.put(job, new ObjectMapper().readValue(commands.nextLine(), Definition.class));
        cancel(jobs.get(job));
        counts.keySet().removeIf(output -> output.job.equals(job));
        jobs.put(job, start(job, definitions.get(job), null, args[0]));
      } else if (command.equals("start")) {
        jobs.put(job, start(job, definitions.get(job), savepoints.get(job), args[0]));
      } else if (command.equals("stop")) {
        savepoints.put(job, jobs.get(job).stopWithSavepoint(false, "file://" + args[0], SavepointFormatType.CANONICAL).get());
      } else if (jobs.get(job).getJobExecutionResult().isDone()) {
        throw new IllegalStateException("the job has ended: " + jobs.get(job).getJobExecutionResult().get());
      }
      answers.println(new ObjectMapper().writeValueAsString(results(job)));
      answers.flush();
    }
  }

  /** A migration may have ended the job already. */
  private static void cancel(JobClient job) throws Exception {
    if (job == null) {
      return;
    }
    try {
      job.cancel();
    } catch (IllegalStateException ended) {
      // Its cluster is shut down.
    }
    job.getJobExecutionResult().exceptionally(failure -> null).get();
  }

  private static JobClient start(String job, Definition definition, String savepoint, String directory) throws Exception {
    Configuration settings = new Configuration();
    for (String key : List.of("jobmanager.bind-host", "taskmanager.bind-host", "taskmanager.host", "rest.bind-address")) {
      settings.setString(key, "127.0.0.1");
    }
    settings.setString("io.tmp.dirs", directory);
    settings.setString("parallelism.default", "2");
    settings.setString("heartbeat.timeout", "10 min");
    settings.setString("restart-strategy.type", "none"); // a restart would repeat output
    if (savepoint != null) {
      settings.setString("execution.state-recovery.path", savepoint);
    }
    List<String> definitions = new ArrayList<>();
    for (String statement : definition.script) {
      var set = SET.matcher(statement);
      if (set.matches()) {
        settings.setString(set.group(1), set.group(2));
      } else {
        definitions.add(statement);
      }
    }
    var streams = StreamExecutionEnvironment.getExecutionEnvironment(settings);
    var tables = StreamTableEnvironment.create(streams);
    definitions.forEach(tables::executeSql);
    for (String query : definition.queries.keySet()) {
      tables.toChangelogStream(tables.sqlQuery(definition.queries.get(query)), Schema.derived(), ChangelogMode.all())
          .filter(change -> add(job, query, change))
          .sinkTo(new DiscardingSink<>());
    }
    return streams.executeAsync(job);
  }

  private static boolean add(String job, String query, Row change) {
    Map<String, String> row = new HashMap<>();
    for (String column : change.getFieldNames(true)) {
      row.put(column, text(change.getField(column)));
    }
    boolean adds = change.getKind() == RowKind.INSERT || change.getKind() == RowKind.UPDATE_AFTER;
    counts.merge(new Output(job, query, row), adds ? 1 : -1, Integer::sum);
    return false;
  }

  private static String text(Object value) {
    if (value instanceof BigDecimal number) {
      return number.toPlainString();
    }
    if (value instanceof byte[] bytes) {
      return HexFormat.of().withUpperCase().formatHex(bytes);
    }
    if (value instanceof Object[] items) {
      return String.join(",", Arrays.stream(items).map(Object::toString).toList());
    }
    return value == null ? null : value.toString();
  }

  /** A row that was retracted too often appears under another name, so that it counts as a difference. */
  private static Map<String, List<Map<String, String>>> results(String job) {
    Map<String, List<Map<String, String>>> results = new HashMap<>();
    counts.forEach((output, n) -> {
      if (output.job.equals(job)) {
        String name = n < 0 ? "retracted from " + output.query : output.query;
        results.computeIfAbsent(name, unused -> new ArrayList<>()).addAll(Collections.nCopies(Math.abs(n), output.row));
      }
    });
    return results;
  }
}
