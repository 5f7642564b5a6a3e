import static java.nio.charset.StandardCharsets.UTF_8;

import org.rocksdb.RocksDB;

/** Deletes a bookie's registration from the metadata of a stopped standalone Pulsar. Arguments: METADATA_DIR BOOKIE_ID. */
public class UnregisterBookie {
  public static void main(String[] args) throws Exception {
    RocksDB.loadLibrary();
    try (RocksDB db = RocksDB.open(args[0])) {
      byte[] key = ("/ledgers/available/" + args[1]).getBytes(UTF_8);
      if (db.get(key) != null) {
        db.delete(key);
        System.err.println("pulsar: removed the stale registration of bookie " + args[1]);
      }
    }
  }
}
