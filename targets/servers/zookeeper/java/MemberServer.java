import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/**
 * Starts a server of members.toml. {@link Preload} reads no configuration for this class. The server
 * rewrites that file, so an early read would make each restart repeat the whole start.
 */
public final class MemberServer {
    public static void main(String[] arguments) {
        QuorumPeerMain.main(arguments);
    }
}
