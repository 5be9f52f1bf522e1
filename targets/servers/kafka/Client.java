import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * A client program with Kafka's own library: {@code Client SERVERS}. It has the operations of the API
 * spec Topic. The library chooses the server, so the node of a call does not matter.
 */
public final class Client {
    private static final String TOPIC = "test";
    private static final List<TopicPartition> PARTITIONS =
            List.of(new TopicPartition(TOPIC, 0), new TopicPartition(TOPIC, 1));

    /** The value with which a final read marks the end of a partition. No call returns it. */
    private static final int MARKER = -1;

    private static final Duration POLL_TIME = Duration.ofSeconds(2);

    /** The number of polls after which a final read gives up. */
    private static final int MAX_POLLS = 15;

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<String, KafkaConsumer<Integer, Integer>> CONSUMERS = new ConcurrentHashMap<>();

    /** Names the operations that change the cluster, but no records. */
    static final Map<String, Change> CHANGES = new HashMap<>(Map.of(
            "create", Client::create,
            "reassign", Replicas::reassign,
            "cancel_reassignments", Replicas::cancelReassignments,
            "elect_leaders", Replicas::electLeaders,
            "move_leader", Replicas::moveLeader));

    private static String servers;
    private static Admin admin;
    private static KafkaProducer<Integer, Integer> producer;
    private static KafkaProducer<Integer, Integer> transactional;

    /** Changes the cluster, and waits for the confirmation. */
    interface Change {
        void apply(Admin admin, JsonNode arguments) throws Exception;
    }

    /** An error after which a call has certainly no effect. */
    private static final class Failed extends Exception {
        Failed(String message) {
            super(message);
        }
    }

    public static void main(String[] arguments) throws IOException {
        servers = arguments[0];
        producer = newProducer(Map.of());
        admin = newAdmin();

        // A consumer and a transactional producer can serve only one call at a time.
        Map<String, ExecutorService> threads = new HashMap<>();

        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            JsonNode call = JSON.readTree(line);
            String owner = owner(call);

            if (owner.equals("send") || CHANGES.containsKey(owner)) {
                new Thread(() -> answer(call, owner)).start();
            } else {
                threads.computeIfAbsent(owner, name -> Executors.newSingleThreadExecutor())
                        .execute(() -> answer(call, owner));
            }
        }
    }

    /** Returns the ID of a node such as `n2`. */
    static int idOf(String node) {
        return Integer.parseInt(node.substring(1));
    }

    /** Returns the name of the consumer or the producer that serves a call. */
    private static String owner(JsonNode call) {
        String operation = call.get("operation").asText().replace("aborted_", "");
        JsonNode arguments = call.get("arguments");
        return operation + arguments.path("group").asText() + arguments.path("member").asText();
    }

    private static void answer(JsonNode call, String owner) {
        Map<String, Object> outcome = new HashMap<>(Map.of("id", call.get("id")));
        try {
            outcome.put("result", handle(call.get("operation").asText(), call.get("arguments"), owner));
        } catch (Failed error) {
            outcome.put("failed", error.getMessage());
        } catch (Exception error) {
            Throwable cause = error.getCause() == null ? error : error.getCause();
            outcome.put("unknown", cause.getClass().getSimpleName());
        }
        System.out.println(JSON.valueToTree(outcome).toString());
    }

    private static Object handle(String operation, JsonNode arguments, String owner) throws Exception {
        if (CHANGES.containsKey(operation)) {
            CHANGES.get(operation).apply(admin, arguments);
            return "done";
        }

        int key = arguments.path("key").asInt();
        int value = arguments.path("value").asInt();

        return switch (operation) {
            case "send" -> send(producer, key, value).get().offset();
            case "transaction" -> transaction(value, true);
            case "aborted_transaction" -> transaction(value, false);
            case "read" -> read(reader(owner), key, arguments.get("offset").asLong());
            case "final_read" -> finalRead(reader(owner));
            case "poll" -> poll(member(owner, arguments.get("group").asText()));
            default -> throw new Failed("unknown operation " + operation);
        };
    }

    private static void create(Admin admin, JsonNode arguments) throws Exception {
        if (!admin.listTopics().names().get().contains(TOPIC)) {
            admin.createTopics(Set.of(new NewTopic(TOPIC, PARTITIONS.size(), (short) 3))).all().get();
        }
    }

    private static Future<RecordMetadata> send(KafkaProducer<Integer, Integer> sender, int key, int value) {
        return sender.send(new ProducerRecord<>(TOPIC, key, null, value));
    }

    /** Sends a value to all partitions, and then commits or aborts. */
    private static Object transaction(int value, boolean commits) throws Failed {
        List<Object> records = new ArrayList<>();
        boolean mayCommit = false;

        try {
            if (transactional == null) {
                transactional = newProducer(Map.of("transactional.id", "test", "transaction.timeout.ms", 5000));
                transactional.initTransactions();
            }

            transactional.beginTransaction();
            for (TopicPartition partition : PARTITIONS) {
                int key = partition.partition();
                records.add(record(key, send(transactional, key, value).get().offset(), value));
            }

            if (commits) {
                mayCommit = true;
                transactional.commitTransaction();
                return records;
            }
            transactional.abortTransaction();
            return "aborted";
        } catch (Exception error) {
            // The next producer fences this one, and ends its transaction.
            transactional.close(Duration.ZERO);
            transactional = null;

            if (mayCommit) {
                throw new KafkaException(error);
            }
            throw new Failed(error.getClass().getSimpleName());
        }
    }

    private static Object read(KafkaConsumer<Integer, Integer> consumer, int key, long offset) {
        consumer.assign(List.of(PARTITIONS.get(key)));
        consumer.seek(PARTITIONS.get(key), offset);
        return fetch(consumer);
    }

    /** Reads up to new markers. The end that a former leader reports could be too early. */
    private static Object finalRead(KafkaConsumer<Integer, Integer> consumer) throws Exception {
        consumer.assign(PARTITIONS);
        Map<TopicPartition, Long> markers = new HashMap<>();
        for (TopicPartition partition : PARTITIONS) {
            consumer.seek(partition, 0);
            markers.put(partition, send(producer, partition.partition(), MARKER).get().offset());
        }

        List<Object> records = new ArrayList<>();
        for (int polls = 0; polls < MAX_POLLS; polls++) {
            records.addAll(fetch(consumer));
            if (PARTITIONS.stream().allMatch(partition -> consumer.position(partition) > markers.get(partition))) {
                return records;
            }
        }
        throw new Failed("the consumer has not reached the end");
    }

    /** Commits the records of the earlier polls, and returns the next records. */
    private static Object poll(KafkaConsumer<Integer, Integer> consumer) {
        consumer.commitAsync((offsets, error) -> {});
        return fetch(consumer);
    }

    private static List<Object> fetch(KafkaConsumer<Integer, Integer> consumer) {
        List<Object> records = new ArrayList<>();
        for (ConsumerRecord<Integer, Integer> record : consumer.poll(POLL_TIME)) {
            if (record.value() != MARKER) {
                records.add(record(record.partition(), record.offset(), record.value()));
            }
        }
        return records;
    }

    private static Object record(int key, long offset, int value) {
        return JSON.createObjectNode().put("key", key).put("offset", offset).put("value", value);
    }

    private static KafkaConsumer<Integer, Integer> reader(String name) {
        return CONSUMERS.computeIfAbsent(name, unused -> newConsumer(Map.of("auto.offset.reset", "none")));
    }

    private static KafkaConsumer<Integer, Integer> member(String name, String group) {
        return CONSUMERS.computeIfAbsent(name, unused -> {
            // A member that the schedule does not call leaves the group after this time.
            KafkaConsumer<Integer, Integer> consumer = newConsumer(
                    Map.of("group.id", group, "auto.offset.reset", "earliest", "max.poll.interval.ms", 5000));
            consumer.subscribe(Set.of(TOPIC));
            return consumer;
        });
    }

    private static Admin newAdmin() {
        Map<String, Object> settings = new HashMap<>();
        settings.put("bootstrap.servers", servers);
        settings.put("request.timeout.ms", 3000);
        settings.put("default.api.timeout.ms", 10_000);

        // By default, the library begins again in a fast loop while it reaches no broker.
        settings.put("metadata.recovery.strategy", "none");
        return Admin.create(settings);
    }

    private static KafkaProducer<Integer, Integer> newProducer(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.put("bootstrap.servers", servers);
        settings.put("acks", "all");
        settings.put("enable.idempotence", true);
        settings.put("request.timeout.ms", 3000);
        return new KafkaProducer<>(settings, new IntegerSerializer(), new IntegerSerializer());
    }

    private static KafkaConsumer<Integer, Integer> newConsumer(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.put("bootstrap.servers", servers);
        settings.put("isolation.level", "read_committed");
        settings.put("enable.auto.commit", false);
        settings.put("request.timeout.ms", 6000);
        return new KafkaConsumer<>(settings, new IntegerDeserializer(), new IntegerDeserializer());
    }
}
