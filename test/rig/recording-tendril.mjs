/**
 * `tendril`, which writes all bytes that its streams read to the file DATA_DIRECTORY.recording.
 * So a test sees what an orchestrator sees after it has decrypted its own links.
 */
import { appendFileSync } from 'node:fs';
import { Duplex } from 'node:stream';

const file = `${process.argv[process.argv.indexOf('--data-dir') + 1]}.recording`;
const { push } = Duplex.prototype;
Duplex.prototype.push = function (chunk, ...more) {
  if (chunk instanceof Uint8Array) appendFileSync(file, chunk);
  return push.call(this, chunk, ...more);
};
await import('../../dist/tendril.js');
