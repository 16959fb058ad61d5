/**
 * A till that sells all the time: it inserts one row after another into the Postgres at the given
 * address, and prints the number of each sale that was acknowledged. It reconnects by itself.
 */
import { connect } from 'node:net';

const [host, first, pauseMs = 100] = process.argv.slice(2);
const PATIENCE_MS = 2_000;
let sale = Number(first);

function message(type, text) {
  const length = Buffer.alloc(4);
  length.writeInt32BE(text.length + 4);
  return Buffer.concat([Buffer.from(type), length, Buffer.from(text, 'latin1')]);
}

function open() {
  const socket = connect({ host, port: 5432, noDelay: true, timeout: 500 });
  let received = '';
  socket.on('connect', () => {
    // A server that has just started may take longer for its first connection.
    socket.setTimeout(5 * PATIENCE_MS).write(message('', '\0\x03\0\0user\0postgres\0\0'));
  });
  socket.on('data', (data) => {
    received += data.toString('latin1');
    if (!received.endsWith('Z\0\0\0\x05I')) return; // ready for a query
    const isSold = received.includes('INSERT 0 1');
    if (isSold) process.stdout.write(`${sale} ${Date.now()}\n`);
    received = '';
    socket.setTimeout(isSold ? PATIENCE_MS : 5 * PATIENCE_MS);
    const sell = () => socket.write(message('Q', `insert into sales values (${++sale})\0`));
    if (Number(pauseMs) > 0) setTimeout(sell, Number(pauseMs));
    else sell();
  });
  socket.on('timeout', () => socket.destroy()).on('error', () => undefined);
  socket.on('close', () => setTimeout(open, 100));
}

process.stdin.on('end', () => process.exit()).resume();
open();
