// Head office's ledger. It stores each sale once, and sends a receipt when the sale is on disk.
//
//   GET /        counts the sales of each shop
//   GET /SHOP    lists the sales of one shop
import { execFile, spawn } from 'node:child_process';
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';

const { HUB_HOST, HUB_PORT, PORT } = process.env;
const HUB = ['-h', HUB_HOST, '-p', HUB_PORT, '-q', '1', '-k', '10'];

const db = new DatabaseSync('data/sales.db');
db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS sales (shop TEXT, id TEXT, sale TEXT, PRIMARY KEY (shop, id))`);
const insert = db.prepare('INSERT OR IGNORE INTO sales VALUES (?, ?, ?)');
const counts = db.prepare('SELECT shop, count(*) AS sales FROM sales GROUP BY shop');
const salesOf = db.prepare('SELECT sale FROM sales WHERE shop = ? ORDER BY rowid');
const arrived = [];

async function subscribe() {
  for (; ; await sleep(1_000)) {
    const args = [...HUB, '-t', 'sales/+', '-v'];
    const { stdout } = spawn('mosquitto_sub', args, { stdio: ['ignore', 'pipe', 'inherit'] });
    for await (const line of createInterface({ input: stdout }))
      try {
        const [, shop, sale] = /^sales\/(\S+) (.*)$/s.exec(line);
        const { id } = JSON.parse(sale);
        if (typeof id !== 'string') throw new Error('it has no id');
        arrived.push({ shop, id, sale });
      } catch (error) {
        console.error(`skipped a message that is not a sale: ${error.message}`);
      }
  }
}

/** A repeated sale gets a receipt too, because the first receipt may have been lost. */
async function storeSales() {
  for (; ; await sleep(100)) {
    const batch = arrived.splice(0);
    if (batch.length === 0) continue;
    db.exec('BEGIN');
    for (const { id, sale, shop } of batch) insert.run(shop, id, sale);
    db.exec('COMMIT');
    for (const [shop, sales] of Map.groupBy(batch, (one) => one.shop))
      await publish(`receipts/${shop}`, JSON.stringify(sales.map(({ id }) => id)));
  }
}

/** A failure needs no handling, because the till repeats a sale that has no receipt. */
function publish(topic, message) {
  return new Promise((done) => {
    const args = [...HUB, '-t', topic, '-s'];
    const { stdin } = execFile('mosquitto_pub', args, { timeout: 5_000 }, done);
    stdin.on('error', () => {}).end(message);
  });
}

createServer(({ url }, response) => {
  const shop = url.slice(1);
  const rows = shop ? salesOf.all(shop).map(({ sale }) => JSON.parse(sale)) : counts.all();
  response.end(`${JSON.stringify(rows)}\n`);
}).listen(PORT);

await Promise.all([subscribe(), storeSales()]);
