import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.apache.zookeeper.AsyncCallback.VoidCallback;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.apache.zookeeper.admin.ZooKeeperAdmin;
import org.apache.zookeeper.proto.ReplyHeader;
import org.apache.zookeeper.proto.RequestHeader;

/** The library's object for one session. */
final class Handle extends ZooKeeperAdmin {
    /** The timeout of sessions in milliseconds. */
    private static final int SESSION_TIMEOUT = 20_000;

    /** For each path with a watch that has not fired, the zxid of the change that it has seen. */
    final Map<String, Long> watched = new HashMap<>();

    Handle(String servers, Watcher watcher) throws IOException {
        super(servers, SESSION_TIMEOUT, watcher);
    }

    /** Closes the session. The method `close` would not tell whether the server confirms this. */
    void closeSession(VoidCallback callback) {
        RequestHeader request = new RequestHeader(0, OpCode.closeSession);
        VoidCallback disconnect =
                (code, path, context) -> {
                    callback.processResult(code, path, context);
                    cnxn.disconnect();
                };
        cnxn.queuePacket(request, new ReplyHeader(), null, null, disconnect, "/", "/", null, null);
    }
}
