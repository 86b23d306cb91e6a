// Writes numbers to "in", copies them to "out" in transactions, and reads the copy with a group of two.
// Usage: node kafkajs_copy.js BROKERS RECORDS
const assert = require("node:assert");
const { setTimeout: sleep } = require("node:timers/promises");
const { CompressionTypes, Kafka, logLevel } = require("kafkajs");

const kafka = new Kafka({ brokers: process.argv[2].split(","), logLevel: logLevel.NOTHING, retry: { retries: 12, maxRetryTime: 1000 } });
const total = Number(process.argv[3]);
const timing = { sessionTimeout: 6000, rebalanceTimeout: 6000, heartbeatInterval: 500, maxWaitTimeInMs: 100 };

async function write() {
  const admin = kafka.admin();
  await admin.connect();
  assert(await admin.createTopics({ topics: ["in", "out"].map((topic) => ({ topic, numPartitions: 3, replicationFactor: 3 })) }));
  await admin.disconnect();
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  for (let first = 0; first < total; first += 300) {
    const messages = Array.from({ length: 300 }, (_, i) => ({ key: `${first + i}`, value: `${first + i}`, headers: { n: `${first + i}` } }));
    await producer.send({ topic: "in", messages, compression: CompressionTypes.GZIP });
  }
  await producer.disconnect();
}

// copy runs until something fails. A new producer fences the old one, and a new consumer resumes from its last commit.
async function copy() {
  const producer = kafka.producer({ transactionalId: "copy", idempotent: true, maxInFlightRequests: 1, retry: { retries: 5 } });
  const consumer = kafka.consumer({ groupId: "copy", ...timing, maxBytesPerPartition: 1024, retry: { restartOnFailure: async () => false } });
  try {
    await producer.connect();
    await consumer.connect();
    await consumer.subscribe({ topics: ["in"], fromBeginning: true });
    let transaction = await producer.transaction();
    let queue = Promise.resolve();
    await new Promise((_, fail) => {
      const copyBatch = async (batch) => {
        await transaction.send({ topic: "out", messages: batch.messages.map(({ key, value, headers }) => ({ key, value, headers })) });
        const partitions = [{ partition: batch.partition, offset: `${Number(batch.lastOffset()) + 1}` }];
        await transaction.sendOffsets({ consumerGroupId: "copy", topics: [{ topic: "in", partitions }] });
        await transaction.commit();
        transaction = await producer.transaction();
      };
      // KafkaJS does not wait for pending transactional offsets when it rejoins, so a rejoin needs a new producer too.
      let joins = 0;
      consumer.on(consumer.events.GROUP_JOIN, () => {
        if (++joins > 1) (queue = Promise.reject(new Error("rejoined"))).catch(fail);
      });
      consumer.on(consumer.events.CRASH, (event) => fail(event.payload.error));
      // Once queue has failed, no later batch is copied.
      consumer.run({ autoCommit: false, eachBatch: ({ batch }) => (queue = queue.then(() => copyBatch(batch))).catch(fail) }).catch(fail);
    });
  } catch (error) {
    console.error(`restarting the copy: ${error.message}`);
  }
  await Promise.allSettled([consumer.disconnect(), producer.disconnect(), sleep(200)]);
}

async function read(found) {
  const consumer = kafka.consumer({ groupId: "read", ...timing });
  await consumer.connect();
  await consumer.subscribe({ topics: ["out"], fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => {
      assert.deepStrictEqual([message.key, message.headers.n], [message.value, message.value]);
      if (found.add(`${message.value}`).size === total) process.exit(0);
    },
  });
}

async function main() {
  await write();
  const found = new Set();
  await Promise.all([read(found), read(found)]);
  console.log("ready");
  for (;;) await copy();
}

main();
