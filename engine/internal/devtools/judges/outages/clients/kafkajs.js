// A producer or a consumer of the outage suite, with KafkaJS.
//
//   node kafkajs.js kafkajs|kafkajs-mixed produce|consume BROKERS
//
// ../workload.py describes the input and the output.
const fs = require("node:fs");
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Worker, isMainThread, parentPort } = require("node:worker_threads");
const { Kafka, logLevel } = require("kafkajs");

const STAY_MS = 1000; // in the group, from a member's first record
const AWAY_MS = 300; // between one member and the next
const DISCONNECT_MS = 15000;

const [name, role, brokers] = process.argv.slice(2);
const kafka = new Kafka({ clientId: name, brokers: brokers.split(","), logLevel: logLevel.NOTHING });

function fail(error) {
  console.error(String(error));
  process.exit(1);
}

// As the manual advises, each send waits for the one before it, and has one partition.
// kafkajs-mixed sends to several at once.
async function produce() {
  let waiting = [];
  const input = readline.createInterface({ input: process.stdin });
  input.on("line", (value) => waiting.push({ partition: Number.parseInt(value, 10), value }));
  input.on("close", () => process.exit());

  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  for (;;) {
    while (waiting.length === 0) await sleep(10);

    const { partition } = waiting[0];
    const isNext = (m) => name === "kafkajs-mixed" || m.partition === partition;
    const messages = waiting.filter(isNext);
    waiting = waiting.filter((m) => !isNext(m));

    await producer.send({ topic: name, acks: -1, messages });
    for (const { value } of messages) console.log(value);
  }
}

// watch kills the process if disconnect() spins, as the manual advises. It needs its own thread,
// because no timer of the main one fires then.
function watch() {
  const kill = () => {
    fs.writeSync(2, "disconnect() did not return\n");
    process.kill(process.pid, "SIGKILL");
  };

  let timer;
  parentPort.on("message", (message) => {
    clearTimeout(timer);
    if (message === "start") timer = setTimeout(kill, DISCONNECT_MS);
  });
}

async function consume() {
  const watchdog = new Worker(__filename, { argv: [name, role, brokers] });
  for (;;) {
    const consumer = kafka.consumer({ groupId: name, sessionTimeout: 6000, heartbeatInterval: 1000 });
    consumer.on(consumer.events.CRASH, (event) => fail(event.payload.error));
    await consumer.connect();
    await consumer.subscribe({ topic: name, fromBeginning: false });

    await new Promise((firstRecord) => {
      const eachMessage = async ({ message }) => {
        console.log(String(message.value));
        firstRecord();
      };
      consumer.run({ eachMessage }).catch(fail);
    });
    await sleep(STAY_MS);

    watchdog.postMessage("start");
    await consumer.disconnect();
    watchdog.postMessage("stop");

    console.log("left");
    await sleep(AWAY_MS);
  }
}

if (!isMainThread) watch();
else if (role === "produce") produce().catch(fail);
else consume().catch(fail);
