// The Node.js loads of `bin/bench applications`: loads.js <jobs | bull | limits>. ApplicationProcess describes the input and output.
const { createInterface } = require('node:readline');
const { setTimeout: delay } = require('node:timers/promises');
const Bull = require('bull');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');
const { RateLimiterRedis } = require('rate-limiter-flexible');

const PRODUCERS = 10;
const CONCURRENT_JOBS = 10;
const MAX_WAITING_JOBS = 100;
const CALLERS = 50;
const USERS = 1000;

class Round {
  operations = 0;
  errors = 0;

  constructor(millis) {
    this.millis = millis;
  }

  fail(error) {
    if (this.errors++ === 0) console.error(error);
  }

  // Calls the operation from concurrent loops until the time is up, and returns the result line.
  async repeat(loops, operation, isDrained = () => true) {
    const start = performance.now();
    const loop = async () => {
      while (performance.now() - start < this.millis) await operation().catch((error) => this.fail(error));
    };
    await Promise.all(Array.from({ length: loops }, loop));
    while (!isDrained()) await delay(1);
    return `${this.operations} ${Math.round(performance.now() - start)} ${this.errors}`;
  }
}

function jobLoad(worker, add) {
  let round;
  let waiting = 0;
  worker.on('completed', () => round.operations++);
  worker.on('failed', (job, error) => round.fail(error));
  worker.on('error', (error) => round.fail(error));
  for (const event of ['completed', 'failed']) worker.on(event, () => waiting--);
  const produce = () => (waiting < MAX_WAITING_JOBS ? add({ waiting }).then(() => waiting++) : delay(5));
  return (next) => {
    round = next;
    // After an error, the number of waiting jobs is unknown.
    return round.repeat(PRODUCERS, produce, () => waiting <= 0 || round.errors > 0);
  };
}

// Each returns a function that runs one round. Connections stay open, because a new one sends the source of every script again.
const loads = {
  jobs(connection) {
    const queue = new Queue('jobs', { connection });
    const worker = new Worker('jobs', async (job) => job.data, { connection, concurrency: CONCURRENT_JOBS });
    return jobLoad(worker, (data) => queue.add('job', data));
  },

  bull(connection) {
    const queue = new Bull('classic', { redis: connection });
    queue.process(CONCURRENT_JOBS, async (job) => job.data);
    return jobLoad(queue, (data) => queue.add(data));
  },

  limits(connection) {
    const limiter = new RateLimiterRedis({ storeClient: new Redis(connection), points: 1e9, duration: 600 });
    const consume = () => limiter.consume(`user:${Math.floor(Math.random() * USERS)}`);
    return (round) => round.repeat(CALLERS, () => consume().then(() => round.operations++));
  },
};

async function main() {
  const byPort = {};
  for await (const line of createInterface({ input: process.stdin })) {
    const [port, millis] = line.split(' ').map(Number);
    byPort[port] ??= loads[process.argv[2]]({ host: '127.0.0.1', port });
    console.log(await byPort[port](new Round(millis)));
  }
  process.exit();
}

main();
