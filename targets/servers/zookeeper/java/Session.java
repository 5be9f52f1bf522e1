import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.KeeperState;

/**
 * The current session with some servers. A new session replaces a session that has ended.
 *
 * <p>Without a connection, the library ends each request with CONNECTIONLOSS, and nobody knows
 * whether the request was sent. So calls wait for the connection before they send their requests.
 */
final class Session {
    private final String servers;
    private final Queue<Consumer<Handle>> waiting = new ArrayDeque<>();
    private Handle handle;
    private boolean isConnected;

    /** The number of the current session. Earlier sessions can still report events. */
    private int number;

    Session(String servers) {
        this.servers = servers;
    }

    /** Runs a call as soon as the session has a connection. */
    synchronized void submit(Consumer<Handle> call) {
        waiting.add(call);
        proceed();
    }

    /** Lets all later calls use a new session. */
    synchronized void forget() {
        number++;
        handle = null;
        isConnected = false;
    }

    private void proceed() {
        while (isConnected && !waiting.isEmpty()) {
            waiting.remove().accept(handle);
        }
        if (handle == null && !waiting.isEmpty()) {
            open();
        }
    }

    private void open() {
        int opened = number;
        try {
            handle = new Handle(servers, event -> changeState(opened, event));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private synchronized void changeState(int source, WatchedEvent event) {
        if (source != number) {
            return;
        }

        isConnected = event.getState() == KeeperState.SyncConnected;
        if (event.getState() == KeeperState.Expired) {
            forget();
        }
        proceed();
    }
}
