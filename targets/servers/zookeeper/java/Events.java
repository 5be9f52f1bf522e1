import com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;

/** Prints the events of a watch and the changes of its connection as the items of a stream. */
final class Events implements Watcher {
    private final Call call;
    private final boolean isPersistent;
    private boolean hasFired;

    Events(Call call, boolean isPersistent) {
        this.call = call;
        this.isPersistent = isPersistent;
    }

    @Override
    public void process(WatchedEvent event) {
        if (event.getType() != Event.EventType.None) {
            reportChange(event.getType(), event.getPath().substring(1));
        } else if (event.getState() == Event.KeeperState.SyncConnected) {
            // The library registers its watches again before it sends this read.
            call.handle.exists("/", false, (code, path, context, stat) -> resume(code), null);
        } else {
            print("Disconnected", null);
        }
    }

    private void reportChange(Event.EventType type, String key) {
        hasFired = true;
        if (!isPersistent || TreeCall.KEYS.contains(key)) {
            print(type.name(), key);
        }
    }

    private void resume(int code) {
        if (code == Code.OK.intValue() && (isPersistent || !hasFired)) {
            print("Resumed", null);
        }
    }

    private void print(String type, String key) {
        ObjectNode line = call.line();
        line.putObject("item").put("type", type).put("key", key);
        System.out.println(line);
    }
}
