import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.AsyncCallback.Create2Callback;
import org.apache.zookeeper.AsyncCallback.StringCallback;
import org.apache.zookeeper.AsyncCallback.VoidCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.data.ACL;

/** Adds the operations of Tree.tla to those of {@link Call}. */
final class TreeCall extends Call {
    static final List<String> KEYS = List.of("key1", "key2", "key3", "key3/child");

    private static final long TTL_MILLISECONDS = 5000;

    TreeCall(JsonNode call, Session session, Handle handle) {
        super(call, session, handle);
    }

    @Override
    void send(String operation) {
        switch (operation) {
            case "create_container" -> create(CreateMode.CONTAINER);
            case "create_with_ttl" -> createWithTtl();
            case "create_sequential" -> createSequential();
            case "list_sequential" -> listSequential();
            case "check_and_set" -> checkAndSet();
            case "get_all" -> getAll();
            case "set_acl" -> setAcl();
            case "get_acl" -> getAcl();
            case "watch_children" -> watchChildren();
            case "watch_tree" -> watchTree();
            case "set_voters" -> new Members(this).setVoters();
            case "set_role" -> new Members(this).setRole();
            case "get_config" -> new Members(this).getConfig();
            default -> super.send(operation);
        }
    }

    private void createWithTtl() {
        Create2Callback finish = (code, path, context, name, stat) -> finish(code);
        CreateMode mode = CreateMode.PERSISTENT_WITH_TTL;
        handle.create(path, value, Ids.OPEN_ACL_UNSAFE, mode, finish, null, TTL_MILLISECONDS);
    }

    /** Creates a znode such as `item-7-0000000004`, whose name has the value and the number. */
    private void createSequential() {
        StringCallback finish =
                (code, path, context, name) -> {
                    if (name != null) {
                        result.put("number", numberOf(name));
                    }
                    finish(code);
                };

        String prefix = "/" + ITEM + "-" + new String(value) + "-";
        handle.create(prefix, value, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL, finish, null);
    }

    private void listSequential() {
        handle.getChildren(
                "/",
                false,
                (code, path, context, names) -> {
                    if (names != null) {
                        ArrayNode values = result.putArray("values");
                        names.stream()
                                .filter(name -> name.startsWith(ITEM))
                                .sorted(Comparator.comparingInt(TreeCall::numberOf))
                                .forEach(name -> values.add(Integer.parseInt(name.split("-")[1])));
                    }
                    finish(code);
                },
                null);
    }

    private static int numberOf(String name) {
        return Integer.parseInt(name.split("-", 3)[2]);
    }

    private void checkAndSet() {
        Op check = Op.check("/" + arguments.get("other").asText(), arguments.get("expected").asInt());
        List<Op> steps = List.of(check, Op.setData(path, value, ANY_VERSION));
        handle.multi(steps, (code, path, context, results) -> finish(code), null);
    }

    private void getAll() {
        handle.multi(
                KEYS.stream().map(key -> Op.getData("/" + key)).toList(),
                (code, path, context, reads) -> {
                    if (reads != null) {
                        ArrayNode values = result.putArray("values");
                        reads.forEach(read -> values.add(valueOf(read)));
                    }

                    // The library passes on the code of the first read without a znode.
                    finish(code == Code.NONODE.intValue() ? Code.OK.intValue() : code);
                },
                null);
    }

    private static Integer valueOf(OpResult read) {
        return read instanceof OpResult.GetDataResult found ? Integer.valueOf(new String(found.getData())) : null;
    }

    private void setAcl() {
        handle.setACL(
                path,
                aclOf(arguments.get("acl").asText()),
                ANY_VERSION,
                (code, path, context, stat) -> {
                    if (stat != null) {
                        result.put("version", stat.getAversion());
                        result.put("dataVersion", stat.getVersion());
                    }
                    finish(code);
                },
                null);
    }

    private void getAcl() {
        handle.getACL(
                path,
                null,
                (code, path, context, acl, stat) -> {
                    if (stat != null) {
                        result.put("acl", nameOf(acl));
                        result.put("version", stat.getAversion());
                    }
                    finish(code);
                },
                null);
    }

    private static List<ACL> aclOf(String name) {
        int permissions = name.equals("open") ? Perms.ALL : Perms.ALL & ~Perms.WRITE;
        return Collections.singletonList(new ACL(permissions, Ids.ANYONE_ID_UNSAFE));
    }

    private static String nameOf(List<ACL> acl) {
        for (String name : List.of("open", "no_write")) {
            if (aclOf(name).equals(acl)) {
                return name;
            }
        }
        return String.valueOf(acl);
    }

    private void watchChildren() {
        String parent = arguments.get("parent").asText().replace("root", "");
        String prefix = parent.isEmpty() ? "" : parent + "/";

        handle.getChildren(
                "/" + parent,
                new Events(this, false),
                (code, path, context, names) -> {
                    if (names != null) {
                        ArrayNode keys = result.putArray("keys");
                        names.stream().map(prefix::concat).filter(KEYS::contains).forEach(keys::add);
                    }
                    finish(code);
                },
                null);
    }

    private void watchTree() {
        VoidCallback finish = (code, path, context) -> finish(code);
        handle.addWatch("/", new Events(this, true), AddWatchMode.PERSISTENT_RECURSIVE, finish, null);
    }
}
