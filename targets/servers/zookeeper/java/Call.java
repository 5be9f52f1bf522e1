import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import org.apache.zookeeper.AsyncCallback.StringCallback;
import org.apache.zookeeper.AsyncCallback.VoidCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.data.Stat;

/**
 * One call of an operation. It uses the asynchronous methods of the library, because only their
 * replies are in order with the events of watches.
 */
class Call {
    /** The version that lets a write replace any value. */
    static final int ANY_VERSION = -1;

    /** Begins the name of each sequential znode. */
    static final String ITEM = "item";

    private final JsonNode id;
    final JsonNode arguments;
    private final Session session;
    final Handle handle;

    final String path;
    final byte[] value;
    final ObjectNode result = JsonNodeFactory.instance.objectNode();

    Call(JsonNode call, Session session, Handle handle) {
        this.session = session;
        this.handle = handle;
        id = call.get("id");
        arguments = call.get("arguments");
        path = "/" + arguments.path("key").asText();
        value = arguments.path("value").asText().getBytes();
    }

    /** Sends the request of an operation. */
    void send(String operation) {
        VoidCallback finish = (code, path, context) -> finish(code);

        switch (operation) {
            case "create" -> create(CreateMode.PERSISTENT);
            case "create_ephemeral" -> {
                result.put("session", sessionId());
                create(CreateMode.EPHEMERAL);
            }
            case "delete" -> handle.delete(path, ANY_VERSION, finish, null);
            case "set", "set_if_version" -> set();
            case "multi" -> multi();
            case "get" -> get();
            case "sync_and_get" -> syncAndGet();
            case "children" -> children();
            case "watch" -> watch();
            case "close_session" -> {
                result.put("session", sessionId());
                session.forget();
                handle.closeSession(finish);
            }
            default -> {
                // The library would only log an exception, and the call would get no outcome.
                System.err.println("unknown operation " + operation);
                System.exit(1);
            }
        }
    }

    void create(CreateMode mode) {
        StringCallback finish = (code, path, context, name) -> finish(code);
        handle.create(path, value, Ids.OPEN_ACL_UNSAFE, mode, finish, null);
    }

    private void set() {
        int version = arguments.path("version").asInt(ANY_VERSION);
        handle.setData(
                path,
                value,
                version,
                (code, path, context, stat) -> {
                    if (stat != null) {
                        result.put("version", stat.getVersion());
                    }
                    finish(code);
                },
                null);
    }

    private void multi() {
        List<Op> steps = List.of(step("first", "key"), step("second", "other"));
        handle.multi(steps, (code, path, context, results) -> finish(code), null);
    }

    /** Returns a step of `multi`. The parameters are the names of two arguments. */
    private Op step(String kind, String key) {
        String path = "/" + arguments.get(key).asText();
        return switch (arguments.get(kind).asText()) {
            case "create" -> Op.create(path, value, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            case "delete" -> Op.delete(path, ANY_VERSION);
            default -> Op.setData(path, value, ANY_VERSION);
        };
    }

    private void get() {
        handle.getData(
                path,
                false,
                (code, path, context, data, stat) -> {
                    if (stat != null) {
                        result.put("value", Integer.parseInt(new String(data)));
                        result.put("version", stat.getVersion());
                    }

                    Long seen = handle.watched.get(path);
                    result.put("unannounced", seen != null && seen != modified(stat));
                    finish(code);
                },
                null);
    }

    private void syncAndGet() {
        handle.sync(
                path,
                (code, path, context) -> {
                    if (code == Code.OK.intValue()) {
                        get();
                    } else {
                        finish(code);
                    }
                },
                null);
    }

    private void children() {
        handle.getChildren(
                "/",
                false,
                (code, path, context, names) -> {
                    if (names != null) {
                        names.stream()
                                .filter(name -> !name.startsWith(ITEM))
                                .sorted()
                                .forEach(result.putArray("names")::add);
                    }
                    finish(code);
                },
                null);
    }

    private void watch() {
        handle.exists(
                path,
                this::report,
                (code, path, context, stat) -> {
                    if (stat != null) {
                        result.put("version", stat.getVersion());
                    }
                    if (hasResult(Code.get(code))) {
                        handle.watched.putIfAbsent(path, modified(stat));
                    }
                    finish(code);
                },
                null);
    }

    /** Prints the event of a watch. Events without a type are about the connection. */
    private void report(WatchedEvent event) {
        if (event.getType() != EventType.None) {
            handle.watched.remove(path);
            System.out.println(line().put("item", event.getType().name()));
        }
    }

    /** Prints the outcome of the call. */
    void finish(int number) {
        Code code = Code.get(number);
        if (hasResult(code)) {
            ObjectNode line = line().put("client", sessionId());
            System.out.println(line.set("result", result.put("code", code.name())));
        } else {
            System.out.println(line().put("unknown", code.name()));
        }
    }

    private String sessionId() {
        return "0x" + Long.toHexString(handle.getSessionId());
    }

    ObjectNode line() {
        return JsonNodeFactory.instance.objectNode().set("id", id);
    }

    /**
     * Returns whether a code describes the data. After an error such as CONNECTIONLOSS, ZooKeeper
     * may still apply a write.
     */
    private static boolean hasResult(Code code) {
        return switch (code) {
            case OK, NONODE, NODEEXISTS, BADVERSION, NOTEMPTY, NOCHILDRENFOREPHEMERALS, NOAUTH -> true;
            default -> false;
        };
    }

    /** Returns the zxid of the last change of a znode, or 0 if the znode does not exist. */
    private static long modified(Stat stat) {
        return stat == null ? 0 : stat.getMzxid();
    }
}
