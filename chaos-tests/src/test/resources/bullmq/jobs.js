// BullMQ application for BullMqTest: node jobs.js PORT...
// Prints "working" once jobs of every kind are in flight, adds more until standard input closes, then checks each job's outcome.
const assert = require('node:assert/strict');
const { setTimeout: pause } = require('node:timers/promises');
const { FlowProducer, Queue, Worker } = require('bullmq');
const { Cluster } = require('ioredis');

const QUEUE = 'work';
const ROUNDS = 20; // before the fault, and again after it
const DELAY_MILLIS = 500;

const nodes = process.argv.slice(2).map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const tell = (error) => console.log(`error: ${error.message}`);
// By default ioredis gives up after 16 attempts, 100 ms apart. BullMQ then marks a job as failed if it could not report completion.
const patient = { maxRedirections: 1000, slotsRefreshTimeout: 10000, redisOptions: { maxRetriesPerRequest: null } };
const options = () => ({
  prefix: '{b}',
  connection: new Cluster(nodes, patient).on('error', tell),
});
const queue = new Queue(QUEUE, options()).on('error', tell);
const flows = new FlowProducer(options()).on('error', tell);

const expected = new Map(); // the result of each job whose addition was acknowledged
const runs = new Map();
let ticks = 0;

async function work(job) {
  runs.set(job.id, (runs.get(job.id) ?? 0) + 1);
  await pause(20);
  switch (job.name) {
    case 'tick':
      return ++ticks;
    case 'parent':
      return Object.values(await persistently(() => job.getChildrenValues())).reduce((a, b) => a + b, 0);
    case 'delayed':
      return Date.now() >= job.timestamp + DELAY_MILLIS ? job.data.n : 'early';
    default:
      return job.data.n;
  }
}

// Jobs have explicit IDs, so adding one again after an unknown outcome is idempotent.
async function persistently(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      tell(error);
      await pause(100);
    }
  }
}

async function addRound(n) {
  const job = (name) => ({ name, queueName: QUEUE, data: { n }, opts: { jobId: `${name}-${n}` } });
  await persistently(() => queue.add('plain', { n }, { jobId: `plain-${n}`, priority: n % 3 }));
  await persistently(() => queue.add('delayed', { n }, { jobId: `delayed-${n}`, delay: DELAY_MILLIS }));
  await persistently(() => flows.add({ ...job('parent'), children: [job('left'), job('right')] }));
  for (const name of ['plain', 'delayed', 'left', 'right']) expected.set(`${name}-${n}`, n);
  expected.set(`parent-${n}`, 2 * n);
}

async function until(condition) {
  while (!(await persistently(condition))) {
    assert.deepEqual((await persistently(() => queue.getFailed())).map((job) => `${job.id}: ${job.failedReason}`), []);
    await pause(100);
  }
}

// BullMQ reruns a job only if it stalled: its worker lost the lock, or never received the reply that assigned the job.
async function judge() {
  for (const [id, result] of expected) {
    const job = await persistently(() => queue.getJob(id));
    assert.equal(job?.returnvalue, result, `${id} is lost or wrong: ${JSON.stringify(job)}`);
    assert.ok(runs.get(id) <= 1 + job.stalledCounter, `${id} ran ${runs.get(id)} times and stalled ${job.stalledCounter} times`);
  }
  const twice = [...runs.values()].filter((count) => count > 1).length;
  console.log(`checked: ${expected.size} jobs and ${ticks} ticks, none lost, ${twice} run again after a stall`);
}

async function main() {
  const settings = { concurrency: 4, lockDuration: 5000, stalledInterval: 1000, maxStalledCount: 100, runRetryDelay: 200 };
  for (let i = 0; i < 2; i++) new Worker(QUEUE, work, { ...options(), ...settings }).on('error', tell);
  await persistently(() => queue.upsertJobScheduler('clock', { every: 250 }, { name: 'tick' }));

  let round = 0;
  while (round < ROUNDS || ticks === 0) await addRound(round++);
  console.log('working');
  process.stdin.resume();
  while (!process.stdin.readableEnded) await addRound(round++);
  for (let i = 0; i < ROUNDS; i++) await addRound(round++);

  const ticksBefore = ticks;
  await until(() => ticks >= ticksBefore + 3);
  await persistently(() => queue.removeJobScheduler('clock'));
  await until(async () => (await queue.getJobCountByTypes('waiting', 'prioritized', 'delayed', 'active', 'waiting-children')) === 0);
  await judge();
  process.exit(0);
}

main();
