// A shop's till. It keeps each sale on disk, and publishes it until head office sends a receipt.
//
//   POST /ITEM   sells an item
//   GET /        shows how many sales await their receipt, and the latest news
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';

const { BROKER_HOST, BROKER_PORT, PORT, SHOP } = process.env;
const BROKER = ['-h', BROKER_HOST, '-p', BROKER_PORT, '-q', '1', '-k', '10'];
const RETRY_MS = 5_000;
/** Well below the 1,000 messages that Mosquitto queues for a client. */
const BATCH = 200;

const db = new DatabaseSync('data/outbox.db');
db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS outbox (n INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT UNIQUE, sale TEXT)`);
const insert = db.prepare('INSERT INTO outbox (id, sale) VALUES (?, ?)');
const remove = db.prepare('DELETE FROM outbox WHERE id IN (SELECT value FROM json_each(?))');
const between = db.prepare(`SELECT * FROM outbox WHERE n > ? AND n <= ? ORDER BY n LIMIT ${BATCH}`);
const totals = db.prepare('SELECT count(*) AS waiting, ifnull(max(n), 0) AS last FROM outbox');
let news = null;

/** A failure needs no handling, because only a receipt removes a sale. */
function publish(rows) {
  return new Promise((done) => {
    const args = [...BROKER, '-t', `sales/${SHOP}`, '-l'];
    const { stdin } = execFile('mosquitto_pub', args, { timeout: RETRY_MS }, done);
    stdin.on('error', () => {}).end(rows.map(({ sale }) => `${sale}\n`).join(''));
  });
}

async function publishNewSales() {
  for (let sent = totals.get().last; ; await sleep(200)) {
    const rows = between.all(sent, Number.MAX_SAFE_INTEGER);
    if (rows.length === 0) continue;
    sent = rows.at(-1).n;
    await publish(rows);
  }
}

/** Repeats the oldest sales, and goes on to the next batch only when they have their receipts. */
async function repeatOverdueSales() {
  for (;;) {
    const { last } = totals.get();
    await sleep(RETRY_MS);
    for (let rows = between.all(0, last); rows.length > 0; rows = between.all(0, last)) {
      await publish(rows);
      const untilMs = performance.now() + RETRY_MS;
      while (between.get(0, rows.at(-1).n) && performance.now() < untilMs) await sleep(100);
    }
  }
}

async function subscribe(topic, receive) {
  for (; ; await sleep(1_000)) {
    const args = [...BROKER, '-t', topic];
    const { stdout } = spawn('mosquitto_sub', args, { stdio: ['ignore', 'pipe', 'inherit'] });
    for await (const message of createInterface({ input: stdout }))
      try {
        receive(message);
      } catch (error) {
        console.error(`skipped a message on ${topic}: ${error.message}`);
      }
  }
}

createServer(({ method, url }, response) => {
  if (method !== 'POST') {
    response.end(`${JSON.stringify({ shop: SHOP, waiting: totals.get().waiting, news })}\n`);
    return;
  }
  const id = randomUUID();
  const sale = JSON.stringify({ id, item: url.slice(1), soldAt: new Date() });
  insert.run(id, sale); // on disk before the customer gets a response
  response.end(`${sale}\n`);
}).listen(PORT);

await Promise.all([
  publishNewSales(),
  repeatOverdueSales(),
  subscribe(`receipts/${SHOP}`, (ids) => remove.run(ids)),
  subscribe('news/#', (message) => {
    news = message;
  }),
]);
