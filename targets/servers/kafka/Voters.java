import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.RaftVoterEndpoint;
import org.apache.kafka.common.Uuid;

/** Runs the client with two more operations, which need Kafka 3.9: {@code Voters SERVERS}. */
public final class Voters {
    private static final int CONTROLLER_PORT = 9093;

    public static void main(String[] arguments) throws IOException {
        Client.CHANGES.put("add_voters", Voters::add);
        Client.CHANGES.put("remove_voter", Voters::remove);

        Client.main(arguments);
    }

    /** Adds each node that is no voter, one after the other. */
    private static void add(Admin admin, JsonNode arguments) throws Exception {
        var voters = admin.describeMetadataQuorum().quorumInfo().get().voters();

        for (String node : List.of("n1", "n2", "n3")) {
            int id = Client.idOf(node);
            if (voters.stream().noneMatch(voter -> voter.replicaId() == id)) {
                RaftVoterEndpoint endpoint = new RaftVoterEndpoint("CONTROLLER", node, CONTROLLER_PORT);
                admin.addRaftVoter(id, directoryOf(node), Set.of(endpoint)).all().get();
            }
        }
    }

    private static void remove(Admin admin, JsonNode arguments) throws Exception {
        String node = arguments.get("voter").asText();

        admin.removeRaftVoter(Client.idOf(node), directoryOf(node)).all().get();
    }

    /** Returns the ID with which voters.toml formats the storage of a node. */
    private static Uuid directoryOf(String node) {
        return Uuid.fromString(node + "AAAAAAAAAAAAAAAAAAAA");
    }
}
