import java.io.IOException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/**
 * The session with one server. A new session replaces it when it expires.
 *
 * <p>Without a connection, the library ends each request with CONNECTIONLOSS, and nobody knows
 * whether the request was sent. So calls wait for the connection before they send their requests.
 */
final class Session implements Watcher {
    /** The timeout of sessions in milliseconds. The servers allow at most 20 ticks. */
    private static final int SESSION_TIMEOUT = 40_000;

    /** The time for which a call waits for a connection, in nanoseconds. */
    private static final long MAX_WAIT = 60_000_000_000L;

    private final int port;
    private ZooKeeper server;
    private KeeperState state = KeeperState.Expired;

    Session(int port) {
        this.port = port;
    }

    /** Returns the connected server, or null if there is no connection in time. */
    synchronized ZooKeeper awaitConnection() throws IOException, InterruptedException {
        long deadline = System.nanoTime() + MAX_WAIT;

        while (state != KeeperState.SyncConnected) {
            if (state == KeeperState.Expired) {
                state = KeeperState.Disconnected;
                server = new ZooKeeper("127.0.0.1:" + port, SESSION_TIMEOUT, this);
            }

            long milliseconds = (deadline - System.nanoTime()) / 1_000_000;
            if (milliseconds <= 0) {
                return null;
            }
            wait(milliseconds);
        }
        return server;
    }

    @Override
    public synchronized void process(WatchedEvent event) {
        state = event.getState();
        notifyAll();
    }
}
