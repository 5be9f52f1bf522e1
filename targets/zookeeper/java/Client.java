import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/**
 * A client program with ZooKeeper's own library. It reads calls from its standard input, and writes
 * their outcomes to its standard output:
 *
 * <pre>
 * {"id": 1, "operation": "set", "arguments": {"key": "key1", "value": 7}, "port": 7002}
 * {"id": 1, "result": {"code": "OK", "version": 1}, "client": "2000005f1e40000"}
 * </pre>
 */
public final class Client {
    /** The version that lets a write replace any value. */
    private static final int ANY_VERSION = -1;

    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] arguments) throws IOException {
        Map<Integer, Session> sessions = new TreeMap<>();
        ExecutorService threads = Executors.newCachedThreadPool();

        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            JsonNode call = JSON.readTree(line);
            Session session = sessions.computeIfAbsent(call.get("port").asInt(), Session::new);
            threads.execute(() -> handle(call, session));
        }
    }

    /** Carries out a call, and prints its outcome. */
    private static void handle(JsonNode call, Session session) {
        try {
            System.out.println(outcome(call, session).set("id", call.get("id")));
        } catch (IOException | InterruptedException | RuntimeException error) {
            // The program ends, so that its own bug does not look like a server without a reply.
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static ObjectNode outcome(JsonNode call, Session session)
            throws IOException, InterruptedException {
        ObjectNode outcome = JSON.createObjectNode();
        ZooKeeper server = session.awaitConnection();
        if (server == null) {
            return outcome.put("failed", "no connection");
        }

        ObjectNode result = JSON.createObjectNode().put("code", "OK");
        try {
            send(server, call.get("operation").asText(), call.get("arguments"), result);
        } catch (KeeperException error) {
            switch (error.code()) {
                // These codes describe the data, so the spec checks them like any result.
                case NONODE, NODEEXISTS, BADVERSION -> result.put("code", error.code().name());
                // After an error such as CONNECTIONLOSS, ZooKeeper may still apply a write.
                default -> {
                    return outcome.put("unknown", error.code().name());
                }
            }
        }

        outcome.set("result", result);
        return outcome.put("client", Long.toHexString(server.getSessionId()));
    }

    /** Sends the requests of an operation, and adds the parts of the reply to the result. */
    private static void send(
            ZooKeeper server, String operation, JsonNode arguments, ObjectNode result)
            throws KeeperException, InterruptedException {
        String path = "/" + arguments.get("key").asText();
        byte[] value = arguments.path("value").asText().getBytes();
        int version = arguments.path("version").asInt(ANY_VERSION);

        switch (operation) {
            case "create" ->
                    server.create(path, value, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            case "delete" -> server.delete(path, version);
            case "set", "set_if_version" ->
                    result.put("version", server.setData(path, value, version).getVersion());
            case "get" -> get(server, path, result);
            case "sync_and_get" -> {
                sync(server, path);
                get(server, path, result);
            }
            default -> throw new IllegalArgumentException("unknown operation " + operation);
        }
    }

    private static void get(ZooKeeper server, String path, ObjectNode result)
            throws KeeperException, InterruptedException {
        Stat stat = new Stat();
        byte[] value = server.getData(path, false, stat);
        result.put("value", Integer.parseInt(new String(value))).put("version", stat.getVersion());
    }

    /** Waits until the server has all writes that its leader has committed. */
    private static void sync(ZooKeeper server, String path)
            throws KeeperException, InterruptedException {
        BlockingQueue<Code> reply = new ArrayBlockingQueue<>(1);
        server.sync(path, (code, ignoredPath, context) -> reply.add(Code.get(code)), null);

        Code code = reply.take();
        if (code != Code.OK) {
            throw KeeperException.create(code, path);
        }
    }
}
