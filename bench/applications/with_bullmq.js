// A BullMQ application whose queue has no hash tag; count_jobs.py describes the roles.
const { appendFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const options = { connection: { url: process.env.REDIS_URL } };
const record = (word, rest) => appendFileSync(process.env.LEDGER, `${word} ${rest}\n`);

async function produce() {
  const queue = new Queue('jobs', options).on('error', console.error);
  for (let job = 0; ; job++) {
    await queue.add('run', { job }).then(() => record('sent', job), (error) => record('error', error.message));
    await sleep(Number(process.env.INTERVAL_MILLIS));
  }
}

if (process.argv[2] === 'produce') {
  produce();
} else {
  new Worker('jobs', async ({ data }) => record('ran', data.job), options).on('error', console.error);
}
