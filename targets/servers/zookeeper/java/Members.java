import com.fasterxml.jackson.databind.node.ArrayNode;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.data.Stat;

/** Reads and changes the members of the cluster in members.toml. */
final class Members {
    private static final int SERVERS = 4;

    private final Call call;

    Members(Call call) {
        this.call = call;
    }

    /** Replaces the whole configuration. Each digit of the argument names a voter. */
    void setVoters() {
        String voters = call.arguments.get("voters").asText();

        StringJoiner members = new StringJoiner(",");
        for (int id = 1; id <= SERVERS; id++) {
            members.add(describe(id, voters.contains(String.valueOf(id)) ? "participant" : "observer"));
        }
        reconfigure(null, null, members.toString());
    }

    /** Adds or removes the last server, or changes its role. */
    void setRole() {
        String role = call.arguments.get("role").asText();

        if (role.equals("removed")) {
            // This line is an event of Errors.tla.
            System.err.println("The client removes n4");
            reconfigure(null, String.valueOf(SERVERS), null);
        } else {
            reconfigure(describe(SERVERS, role), null, null);
        }
    }

    void getConfig() {
        call.handle.getConfig(false, this::finish, null);
    }

    private void reconfigure(String joining, String leaving, String members) {
        // members.toml has the digest of this name and password.
        call.handle.addAuthInfo("digest", "super:test".getBytes());
        call.handle.reconfigure(joining, leaving, members, Call.ANY_VERSION, this::finish, null);
    }

    private static String describe(int id, String role) {
        String address = Client.addresses[id - 1];
        return String.format("server.%d=n%d:2888:3888:%s;%s", id, id, role, address);
    }

    private void finish(int number, String path, Object context, byte[] config, Stat stat) {
        // The leader finds these errors before it proposes a configuration.
        Code code = Code.get(number);
        if (code == Code.NEWCONFIGNOQUORUM || code == Code.RECONFIGINPROGRESS) {
            System.out.println(call.line().put("failed", code.name()));
            return;
        }

        if (config != null) {
            ArrayNode roles = call.result.putArray("roles");
            for (int id = 1; id <= SERVERS; id++) {
                Matcher role = Pattern.compile("server." + id + "=.*:3888:(\\w+)").matcher(new String(config));
                roles.add(role.find() ? role.group(1) : "removed");
            }
        }
        call.finish(number);
    }
}
