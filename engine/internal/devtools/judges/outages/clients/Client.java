import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer or a consumer of the outage suite, with Apache Kafka's Java client.
 *
 * <pre>java Client NAME produce|consume BROKERS</pre>
 *
 * ../workload.py describes the input and the output.
 */
public class Client {
    static final long STAY_MS = 1000; // in the group, from a member's first record
    static final long AWAY_MS = 300; // between one member and the next

    public static void main(String[] args) throws InterruptedException {
        if (args[1].equals("produce")) {
            produce(args[0], args[2]);
            return;
        }
        while (true) {
            consume(args[0], args[2]);
            System.out.println("left");
            Thread.sleep(AWAY_MS);
        }
    }

    static void produce(String name, String brokers) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", brokers,
            "client.id", name,
            "acks", "all",
            "enable.idempotence", true);
        var text = new StringSerializer();

        try (var producer = new KafkaProducer<>(config, text, text)) {
            for (var input = new Scanner(System.in); input.hasNextLine(); ) {
                String value = input.nextLine();
                int partition = Integer.parseInt(value.split(":")[0]);
                producer.send(new ProducerRecord<>(name, partition, null, value), (at, error) -> {
                    if (error != null) {
                        System.err.println(error);
                        System.exit(1);
                    }
                    System.out.println(value);
                });
            }
        }
    }

    static void consume(String name, String brokers) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", brokers,
            "client.id", name,
            "group.id", name,
            "auto.offset.reset", "latest",
            "session.timeout.ms", 6000,
            "heartbeat.interval.ms", 1000);
        var text = new StringDeserializer();

        try (var consumer = new KafkaConsumer<>(config, text, text)) {
            consumer.subscribe(List.of(name));
            Instant deadline = null;
            while (deadline == null || Instant.now().isBefore(deadline)) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(record.value());
                    if (deadline == null) {
                        deadline = Instant.now().plusMillis(STAY_MS);
                    }
                }
            }
        }
    }
}
