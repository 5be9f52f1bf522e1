import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.util.Collections;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.NoAuthException;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** Shows without modelfuzz that a write passes an ACL that its session has just replaced. */
public final class OldAcl {
    private static final int ATTEMPTS = 100;

    public static void main(String[] arguments) throws Exception {
        var directory = Files.createTempDirectory("zookeeper").toFile();
        var server = ServerCnxnFactory.createFactory(new InetSocketAddress("127.0.0.1", 0), 10);
        server.startup(new ZooKeeperServer(directory, directory, 2000));

        var client = new ZooKeeper("127.0.0.1:" + server.getLocalPort(), 20_000, event -> {});
        var readOnly = Collections.singletonList(new ACL(Perms.READ, Ids.ANYONE_ID_UNSAFE));

        int accepted = 0;
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            String znode = client.create("/" + attempt, null, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            client.setACL(znode, readOnly, -1, (code, path, context, stat) -> {}, null);

            try {
                // The version of the ACL shows that the server has applied `setACL` first.
                if (client.setData(znode, new byte[1], -1).getAversion() == 1) {
                    accepted++;
                }
            } catch (NoAuthException expected) {
                // The server has checked the new ACL.
            }
        }

        System.out.println(accepted + " of " + ATTEMPTS + " writes changed a read-only znode");
        System.exit(accepted == 0 ? 0 : 1);
    }
}
