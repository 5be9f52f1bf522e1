import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ElectionNotNeededException;

/** Changes the replicas and the leaders of partitions. */
final class Replicas {
    /** Starts to move a partition to brokers such as `n3-n1`. The first one is the preferred leader. */
    static void reassign(Admin admin, JsonNode arguments) throws Exception {
        String[] nodes = arguments.get("replicas").asText().split("-");
        List<Integer> brokers = Arrays.stream(nodes).map(Client::idOf).toList();

        var target = Optional.of(new NewPartitionReassignment(brokers));
        admin.alterPartitionReassignments(Map.of(partition(arguments), target)).all().get();
    }

    /** Cancels all reassignments that have not finished. */
    static void cancelReassignments(Admin admin, JsonNode arguments) throws Exception {
        for (TopicPartition partition : admin.listPartitionReassignments().reassignments().get().keySet()) {
            admin.alterPartitionReassignments(Map.of(partition, Optional.empty())).all().get();
        }
    }

    /** Elects the preferred leaders of all partitions. */
    static void electLeaders(Admin admin, JsonNode arguments) throws Exception {
        elect(admin, null);
    }

    /** Reassigns a partition, and then elects its preferred leader. */
    static void moveLeader(Admin admin, JsonNode arguments) throws Exception {
        reassign(admin, arguments);
        elect(admin, Set.of(partition(arguments)));
    }

    private static void elect(Admin admin, Set<TopicPartition> partitions) throws Exception {
        var errors = admin.electLeaders(ElectionType.PREFERRED, partitions).partitions().get();

        for (Optional<Throwable> error : errors.values()) {
            if (error.isPresent() && !(error.get() instanceof ElectionNotNeededException)) {
                throw new ExecutionException(error.get());
            }
        }
    }

    /** Parses a name such as `test-0`. */
    private static TopicPartition partition(JsonNode arguments) {
        String[] parts = arguments.get("partition").asText().split("-");
        return new TopicPartition(parts[0], Integer.parseInt(parts[1]));
    }
}
