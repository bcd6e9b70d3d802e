package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import kafka.Kafka;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.jspecify.annotations.NullMarked;

/**
 * Runs a Kafka broker on the loopback address, with its data in the directory of the first argument. Reads commands such
 * as "create orders" from the standard input, and prints the result of each. A topic has one partition, and its
 * consumer group has the same name.
 */
@NullMarked
public class Broker {
    private static final String CONFIGURATION = """
            process.roles=broker,controller
            node.id=1
            listeners=PLAINTEXT://%1$s,CONTROLLER://%2$s
            advertised.listeners=PLAINTEXT://%1$s
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@%2$s
            log.dirs=%3$s
            offsets.topic.num.partitions=1
            offsets.topic.replication.factor=1
            group.initial.rebalance.delay.ms=0
            """;

    public static void main(String[] arguments) throws Exception {
        String address = start(Path.of(arguments[0]));
        Map<String, Object> client = Map.of("bootstrap.servers", address);
        try (Admin admin = Admin.create(client);
                var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer())) {
            System.out.println("listening on " + address);
            Scanner input = new Scanner(System.in, UTF_8);
            while (input.hasNext()) {
                String command = input.next();
                String topic = input.next();
                long result = switch (command) {
                    case "create" -> create(admin, topic);
                    case "fill" -> fill(producer, topic, input.nextInt(), input.nextInt());
                    case "size" -> size(admin, topic);
                    case "committed" -> committed(admin, topic);
                    default -> throw new IllegalArgumentException(command);
                };
                System.out.println(command + " " + topic + ": " + result);
            }
        } catch (Exception e) {
            e.printStackTrace();
        }
        // The broker's threads would outlive the test's JVM.
        Runtime.getRuntime().halt(1);
    }

    private static String start(Path directory) throws IOException {
        String address;
        String controller;
        try (ServerSocket first = reservePort();
                ServerSocket second = reservePort()) {
            address = "127.0.0.1:" + first.getLocalPort();
            controller = "127.0.0.1:" + second.getLocalPort();
        }
        String data = directory.resolve("data").toString().replace('\\', '/');
        String file = Files.writeString(
                        directory.resolve("server.properties"), CONFIGURATION.formatted(address, controller, data))
                .toString();
        StorageTool.execute(new String[] {"format", "-t", Uuid.randomUuid().toString(), "-c", file}, System.out);
        new KafkaRaftServer(KafkaConfig.fromProps(Kafka.getPropsFromArgs(new String[] {file})), Time.SYSTEM).startup();
        return address;
    }

    private static ServerSocket reservePort() throws IOException {
        return new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
    }

    /** Returns the number of partitions. */
    private static int create(Admin admin, String topic) throws Exception {
        return admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1)))
                .numPartitions(topic)
                .get();
    }

    /** Sends consecutive numbers, and returns the size of the topic. */
    private static long fill(KafkaProducer<String, String> producer, String topic, int first, int count)
            throws Exception {
        // A new partition can refuse its first record, which later records must not overtake.
        producer.send(new ProducerRecord<>(topic, Integer.toString(first))).get();
        int last = first + count - 1;
        for (int number = first + 1; number < last; number++) {
            producer.send(new ProducerRecord<>(topic, Integer.toString(number)));
        }
        return producer.send(new ProducerRecord<>(topic, Integer.toString(last))).get().offset() + 1;
    }

    private static long size(Admin admin, String topic) throws Exception {
        TopicPartition partition = new TopicPartition(topic, 0);
        return admin.listOffsets(Map.of(partition, OffsetSpec.latest()))
                .partitionResult(partition)
                .get()
                .offset();
    }

    /** Returns the number of records that the group will not receive again. */
    private static long committed(Admin admin, String topic) throws Exception {
        OffsetAndMetadata committed = admin.listConsumerGroupOffsets(topic)
                .partitionsToOffsetAndMetadata()
                .get()
                .get(new TopicPartition(topic, 0));
        return committed == null ? 0 : committed.offset();
    }
}
