import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A client program with ZooKeeper's own library: {@code Client SERVERS}. It reads calls from its
 * standard input, and writes their outcomes to its standard output:
 *
 * <pre>
 * {"id": 1, "operation": "set", "arguments": {"key": "key1", "value": 7}, "port": 7002}
 * {"id": 1, "result": {"code": "OK", "version": 1}, "client": "0x2000005f1e40000"}
 * </pre>
 *
 * <p>Each server has its own session. Operations that end with `_anywhere` share a further session,
 * which moves between all SERVERS.
 */
public final class Client {
    private static final String ANYWHERE = "_anywhere";

    /**
     * Lists the operations that have their own sessions. The library would pass them the events of
     * other watches, and no ACL applies to the session that changes the members.
     */
    private static final List<String> OWN_SESSIONS =
            List.of("watch_children", "watch_tree", "set_voters", "set_role");

    /** Holds the address of each server. */
    static String[] addresses;

    public static void main(String[] arguments) throws IOException {
        addresses = arguments[0].split(",");

        ObjectMapper json = new ObjectMapper();
        Map<String, Session> sessions = new TreeMap<>();

        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            JsonNode call = json.readTree(line);
            String name = call.get("operation").asText();
            String server = "127.0.0.1:" + call.get("port");
            String servers = name.endsWith(ANYWHERE) ? arguments[0] : server;

            String owner = OWN_SESSIONS.contains(name) ? name + servers : servers;
            Session session = sessions.computeIfAbsent(owner, unused -> new Session(servers));
            String operation = name.replace(ANYWHERE, "");
            session.submit(handle -> new TreeCall(call, session, handle).send(operation));
        }
    }
}
