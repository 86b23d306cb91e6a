import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.AppInfoParser;

/** Smoke test for the Kafka Java client on the class path: creates a topic, writes transactions and consumes in a group. */
public class Old {
    static final int RECORDS = 1000;

    public static void main(String[] args) throws Exception {
        String version = AppInfoParser.getVersion(), topic = "old-" + version;
        Properties p = new Properties();
        p.put("bootstrap.servers", args[0]);
        p.put("max.block.ms", "10000");
        p.put("request.timeout.ms", "10000");
        p.put("default.api.timeout.ms", "10000");
        String problem = null;
        try {
            work(p, topic);
        } catch (Throwable e) {
            problem = e + (e.getCause() == null ? "" : " " + e.getCause());
        }
        System.out.println("--- " + (problem == null ? "PASS" : "FAIL") + ": java_" + version.replace('.', '_') + (problem == null ? "" : " " + problem));
        System.exit(0); // some client versions leave non-daemon threads running
    }

    static void work(Properties common, String topic) throws Exception {
        try (AdminClient admin = AdminClient.create(common)) {
            admin.createTopics(Collections.singleton(new NewTopic(topic, 3, (short) 1)
                .configs(Collections.singletonMap("flush.messages", "10000")))).all().get();
            ConfigResource of = new ConfigResource(ConfigResource.Type.TOPIC, topic);
            String set = admin.describeConfigs(Collections.singleton(of)).all().get().get(of).get("flush.messages").value();
            if (!set.equals("10000")) throw new Exception("flush.messages is " + set);
        }
        Properties p = new Properties();
        p.putAll(common);
        p.put("key.serializer", StringSerializer.class.getName());
        p.put("value.serializer", StringSerializer.class.getName());
        p.put("transactional.id", topic);
        p.put("compression.type", "gzip");
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(p)) {
            producer.initTransactions();
            for (boolean commit : new boolean[] {false, true}) {
                producer.beginTransaction();
                for (int i = 0; i < RECORDS; i++) producer.send(new ProducerRecord<>(topic, "k" + i % 17, commit + " " + i));
                if (commit) producer.commitTransaction(); else { producer.flush(); producer.abortTransaction(); }
            }
        }
        Properties c = new Properties();
        c.putAll(common);
        c.put("key.deserializer", StringDeserializer.class.getName());
        c.put("value.deserializer", StringDeserializer.class.getName());
        c.put("group.id", topic);
        c.put("auto.offset.reset", "earliest");
        c.put("enable.auto.commit", "false");
        c.put("isolation.level", "read_committed");
        Set<String> got = new HashSet<>();
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(c)) {
            consumer.subscribe(Collections.singleton(topic));
            for (long end = System.currentTimeMillis() + 20000; got.size() < RECORDS && System.currentTimeMillis() < end; )
                for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200)))
                    if (!r.value().startsWith("true ") || !got.add(r.value())) throw new Exception("read an aborted or duplicate record: " + r.value());
            consumer.commitSync();
        }
        if (got.size() != RECORDS) throw new Exception("read only " + got.size() + " of " + RECORDS + " records");
        c.remove("group.id");
        chosen(c, new TopicPartition(topic, 0));
    }

    /** Consumes with manual assignment and no group.id. Clients up to 2.1 then use the empty group name. */
    static void chosen(Properties settings, TopicPartition partition) throws Exception {
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings)) {
            consumer.assign(Collections.singleton(partition));
            int read = 0;
            for (long end = System.currentTimeMillis() + 20000; read == 0 && System.currentTimeMillis() < end; )
                read = consumer.poll(Duration.ofMillis(200)).count();
            if (read == 0) throw new Exception("a consumer without a group.id read no records in 20 s");
            if (AppInfoParser.getVersion().startsWith("2.1")) consumer.commitSync();
        }
    }
}
