import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.TreeMap;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * A client with ZooKeeper's own library. It runs inside the simulation.
 *
 * <p>The program listens on the port in its argument. There, modelfuzz sends lines "CALL PORT
 * REQUEST", and the program answers "CALL REPLY" in any order. These are the requests:
 *
 * <pre>
 * create KEY      creates a key with the value 0
 * set KEY VALUE   writes a value
 * get KEY         reads a value after a write of the key `fence`; the read is linearizable
 * stale KEY       reads a value; the server may return an old value
 * </pre>
 */
public final class Client {
    /** The timeout of sessions in milliseconds. The servers allow at most 20 ticks. */
    private static final int SESSION_TIMEOUT = 40_000;

    /** The version that lets a write replace any value. */
    private static final int ANY_VERSION = -1;

    /** The session with each server, by port. */
    private final Map<String, ZooKeeper> sessions = new TreeMap<>();

    private final PrintStream modelfuzz;

    private Client(PrintStream modelfuzz) {
        this.modelfuzz = modelfuzz;
    }

    public static void main(String[] arguments) throws IOException {
        int port = Integer.parseInt(arguments[0]);
        Socket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress()).accept();

        Client client = new Client(new PrintStream(socket.getOutputStream(), true));
        BufferedReader lines = new BufferedReader(new InputStreamReader(socket.getInputStream()));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            client.handle(line.split(" "));
        }
    }

    /** Starts the request of a line. A thread of the library sends the reply later. */
    private void handle(String[] words) throws IOException {
        String call = words[0];
        ZooKeeper session = session(words[1]);
        String path = "/" + words[3];

        switch (words[2]) {
            case "create" -> create(session, call, path);
            case "set" -> set(session, call, path, words[4]);
            case "get" -> readAfterFence(session, call, path);
            case "stale" -> read(session, call, path);
            default -> reply(call, "error: expected create, set, get or stale, not " + words[2]);
        }
    }

    /** Returns the session with a server. Opens a new session if the last one has expired. */
    private ZooKeeper session(String port) throws IOException {
        ZooKeeper session = sessions.get(port);
        if (session == null || !session.getState().isAlive()) {
            session = new ZooKeeper("127.0.0.1:" + port, SESSION_TIMEOUT, event -> {});
            sessions.put(port, session);
        }
        return session;
    }

    private void create(ZooKeeper session, String call, String path) {
        session.create(
                path,
                "0".getBytes(),
                ZooDefs.Ids.OPEN_ACL_UNSAFE,
                CreateMode.PERSISTENT,
                (code, ignoredPath, context, name) -> {
                    // modelfuzz repeats the request after an error, so the key may exist already.
                    boolean exists = code == Code.NODEEXISTS.intValue();
                    reply(call, exists ? "ok" : result(code, "ok"));
                },
                null);
    }

    private void set(ZooKeeper session, String call, String path, String value) {
        session.setData(
                path,
                value.getBytes(),
                ANY_VERSION,
                (code, ignoredPath, context, stat) -> reply(call, result(code, "ok")),
                null);
    }

    /** Reads after a write. A server confirms a write after it has applied all earlier writes. */
    private void readAfterFence(ZooKeeper session, String call, String path) {
        session.setData(
                "/fence",
                new byte[0],
                ANY_VERSION,
                (code, ignoredPath, context, stat) -> {
                    if (code == Code.OK.intValue()) {
                        read(session, call, path);
                    } else {
                        reply(call, error(code));
                    }
                },
                null);
    }

    private void read(ZooKeeper session, String call, String path) {
        session.getData(
                path,
                false,
                (code, ignoredPath, context, data, stat) ->
                        reply(call, code == Code.OK.intValue() ? new String(data) : error(code)),
                null);
    }

    private static String result(int code, String success) {
        return code == Code.OK.intValue() ? success : error(code);
    }

    private static String error(int code) {
        return "error: " + Code.get(code);
    }

    private void reply(String call, String text) {
        modelfuzz.print(call + " " + text + "\n");
    }
}
