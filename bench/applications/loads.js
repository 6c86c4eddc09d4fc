// The Node.js loads of `bin/bench applications`: loads.js <jobs | limits>. ApplicationProcess describes the input and output.
const { createInterface } = require('node:readline');
const { setTimeout: delay } = require('node:timers/promises');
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
  async repeat(loops, operation) {
    const start = performance.now();
    const loop = async () => {
      while (performance.now() - start < this.millis) await operation().catch((error) => this.fail(error));
    };
    await Promise.all(Array.from({ length: loops }, loop));
    return `${this.operations} ${Math.round(performance.now() - start)} ${this.errors}`;
  }
}

const loads = {
  async jobs(connection, round) {
    const queue = new Queue('jobs', { connection });
    let added = await queue.getWaitingCount(); // left by the previous round
    const worker = new Worker('jobs', async (job) => job.data, { connection, concurrency: CONCURRENT_JOBS });
    worker.on('completed', () => round.operations++);
    worker.on('failed', (job, error) => round.fail(error));
    worker.on('error', (error) => round.fail(error));
    await worker.waitUntilReady();
    const result = await round.repeat(PRODUCERS, () =>
      added - round.operations < MAX_WAITING_JOBS ? queue.add('job', { number: added++ }) : delay(5),
    );
    await worker.close();
    await queue.close();
    return result;
  },

  async limits(connection, round) {
    const storeClient = new Redis(connection);
    const limiter = new RateLimiterRedis({ storeClient, points: 1e9, duration: 600 });
    await storeClient.ping();
    const result = await round.repeat(CALLERS, async () => {
      await limiter.consume(`user:${Math.floor(Math.random() * USERS)}`);
      round.operations++;
    });
    await storeClient.quit();
    return result;
  },
};

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const [port, millis] = line.split(' ').map(Number);
    console.log(await loads[process.argv[2]]({ host: '127.0.0.1', port }, new Round(millis)));
  }
}

main();
