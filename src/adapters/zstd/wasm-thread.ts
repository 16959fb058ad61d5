/** Runs the WebAssembly build of zstd in a thread, which exits when idle to free its memory. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { SerialQueue } from '../../async/serial-queue.ts';

/** The bundled library, relative to the chunks. Set by scripts/build.mjs. */
declare const TENDRIL_ZSTD_LIBRARY: string | undefined;

interface ZstdJob {
  readonly input: Uint8Array;
  readonly dictionary: Uint8Array;
  /** Without a level, the input is decompressed. */
  readonly level?: number;
}

const IDLE_MS = 5_000;

/** Any error ends the thread, so that no later job sees the memory of a failed one. */
const PROGRAM = `
const { parentPort, workerData } = require('node:worker_threads');
const zstd = require(workerData);
zstd.init().then(() => {
  const [compressor, decompressor] = [zstd.createCCtx(), zstd.createDCtx()];
  parentPort.on('message', ({ input, dictionary, level }) => {
    const output = level === undefined
      ? zstd.decompressUsingDict(decompressor, input, dictionary)
      : zstd.compressUsingDict(compressor, input, dictionary, level);
    parentPort.postMessage(output, [output.buffer]);
  });
});`;

const jobs = new SerialQueue();
let thread: Worker | null = null;
let idleTimer: NodeJS.Timeout | undefined;

export function runInThread(job: ZstdJob): Promise<Uint8Array> {
  return jobs.run(async () => {
    clearTimeout(idleTimer);
    thread ??= startThread();
    try {
      thread.ref();
      thread.postMessage(job);
      const [output] = await once(thread, 'message');
      thread.unref();
      idleTimer = setTimeout(stopThread, IDLE_MS).unref();
      return output;
    } catch (error) {
      stopThread();
      throw error;
    }
  });
}

function startThread(): Worker {
  const library =
    typeof TENDRIL_ZSTD_LIBRARY === 'string' ? TENDRIL_ZSTD_LIBRARY : '@bokuweb/zstd-wasm';
  const workerData = createRequire(import.meta.url).resolve(library);
  return new Worker(PROGRAM, { eval: true, execArgv: [], workerData });
}

function stopThread(): void {
  void thread?.terminate();
  thread = null;
}
