// Produces a record and consumes it in a group. With kafka-clients in lib, run:
//   java -cp 'lib/*' Flights.java 127.0.0.1:9092
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

void main(String[] args) throws Exception {
    try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer())) {
        var at = producer.send(new ProducerRecord<>("flights", "DTW", "delayed")).get();
        IO.println("stored at offset " + at.offset());
    }

    Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", "java", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of("flights"));
        for (var records = consumer.poll(Duration.ofSeconds(1)); ; records = consumer.poll(Duration.ofSeconds(1))) {
            records.forEach(record -> IO.println(record.key() + " is " + record.value()));
            if (!records.isEmpty()) break;
        }
    } // commits the offsets
}
