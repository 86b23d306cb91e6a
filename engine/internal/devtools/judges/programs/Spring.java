import java.util.*;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.TopicPartition;
import org.springframework.context.annotation.*;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.*;
import org.springframework.kafka.core.*;
import org.springframework.kafka.listener.*;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

/**
 * Two listeners in one group copy orders in transactions. A malformed order goes to the dead-letter topic after two retries.
 * KafkaAdmin creates the topics. The program exits when standard input closes.
 */
public class Spring {
    public static void main(String[] args) throws Exception {
        System.setProperty("kafka", args[0]);
        try (AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext(Settings.class)) {
            Properties client = PropertiesLoaderUtils.loadAllProperties("kafka/kafka-version.properties");
            System.out.println("kafka-clients " + client.getProperty("version"));
            while (System.in.read() >= 0) { }
        }
        System.exit(0);
    }

    @Configuration
    @EnableKafka
    public static class Settings {
        static Map<String, Object> with(Object... more) {
            Map<String, Object> all = new HashMap<>();
            all.put("bootstrap.servers", System.getProperty("kafka"));
            for (int i = 0; i < more.length; i += 2) all.put((String) more[i], more[i + 1]);
            return all;
        }

        @Bean public KafkaAdmin admin() { return new KafkaAdmin(with()); }

        @Bean public KafkaAdmin.NewTopics topics() {
            return new KafkaAdmin.NewTopics(
                TopicBuilder.name("orders").partitions(3).replicas(3).build(),
                TopicBuilder.name("orders.DLT").partitions(3).replicas(3).config("cleanup.policy", "delete").build(),
                TopicBuilder.name("copies").partitions(3).replicas(3).config("max.message.bytes", "2000000").build());
        }

        @Bean public ProducerFactory<String, String> producers() {
            DefaultKafkaProducerFactory<String, String> f =
                new DefaultKafkaProducerFactory<>(with("acks", "all"), new StringSerializer(), new StringSerializer());
            f.setTransactionIdPrefix("orders-");
            return f;
        }

        @Bean public KafkaTemplate<String, String> template(ProducerFactory<String, String> producers) { return new KafkaTemplate<>(producers); }

        @Bean public ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(
            ProducerFactory<String, String> producers, KafkaTemplate<String, String> template) {
            ConcurrentKafkaListenerContainerFactory<String, String> f = new ConcurrentKafkaListenerContainerFactory<>();
            f.setConsumerFactory(new DefaultKafkaConsumerFactory<>(
                with("auto.offset.reset", "earliest", "isolation.level", "read_committed", "enable.auto.commit", false,
                "session.timeout.ms", 6000, "heartbeat.interval.ms", 1000),
                new StringDeserializer(), new StringDeserializer()));
            f.setConcurrency(2);
            f.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
            DeadLetterPublishingRecoverer dead = new DeadLetterPublishingRecoverer(template, (r, e) -> new TopicPartition("orders.DLT", r.partition()));
            f.setAfterRollbackProcessor(new DefaultAfterRollbackProcessor<>(dead, new FixedBackOff(10, 2), template, true));
            return f;
        }

        @Bean public Copier copier(KafkaTemplate<String, String> template) { return new Copier(template); }
    }

    public static class Copier {
        final KafkaTemplate<String, String> template;

        Copier(KafkaTemplate<String, String> template) { this.template = template; }

        @KafkaListener(id = "copier", topics = "orders")
        public void copy(ConsumerRecord<String, String> order) {
            if (order.value().startsWith("bad")) throw new IllegalArgumentException(order.value());
            template.send("copies", order.key(), order.value());
        }
    }
}
