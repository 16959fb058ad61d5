/**
 * Runs files of the long tier, in the order of their shards. Each file has its own process, so its
 * conditions do not depend on which files were chosen, and its result is stored when it ends.
 */
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';
import { StoredResults } from './stored-results.mjs';
import { describeMissingPrograms, THIRD_PARTY_SHARD } from './third-party.mjs';
import { SLOTS } from './tiers.mjs';
import { hasFailed, runVitest } from './vitest.mjs';

const LOG_LINES_SHOWN = 60;

/** Resolves with an outcome, as in tests.mjs, and with a line about each shard in `shards`. */
export async function runShards(tests, { isResumed }) {
  const store = new StoredResults();
  const results = new Map();
  for (const test of isResumed ? tests : []) {
    const stored = store.read(test);
    if (stored && !hasFailed(stored)) results.set(test, stored);
  }
  const due = tests.filter((test) => !results.has(test));
  say(`== ${store.revision}: ${due.length} files to run, ${results.size} passed earlier`);

  const isThirdParty = ({ shard }) => shard === THIRD_PARTY_SHARD;
  const missing = due.some(isThirdParty) ? describeMissingPrograms() : null;
  if (missing) say(missing);
  const runnable = missing ? due.filter((test) => !isThirdParty(test)) : due;

  const run = { store, results, spans: new Map(), isInterrupted: false };
  // A slow file that starts late would keep the machine to itself at the end.
  const queue = runnable.toSorted(
    (a, b) => a.shard.localeCompare(b.shard) || b.minutes - a.minutes,
  );
  await runInSlots(queue, (test) => runFile(run, test));
  const shards = [...new Set(tests.map(({ shard }) => shard))];
  const minutes = shards.map((shard) => measureMinutes(run, shard));
  for (const test of queue)
    if (test.isRetried && results.has(test) && hasFailed(results.get(test)))
      await runFile(run, test);

  const lines = shards.map((shard, at) => {
    const all = tests.filter((test) => test.shard === shard);
    const passed = all.filter((test) => results.has(test) && !hasFailed(results.get(test)));
    const earlier = all.filter((test) => !due.includes(test)).length;
    const note = earlier > 0 ? `, ${earlier} of them earlier` : '';
    const duration = minutes[at].toFixed(1).padStart(4);
    return `${duration} min  ${shard}: ${passed.length} of ${all.length} files passed${note}`;
  });
  const interruption = run.isInterrupted ? 'The run was interrupted. --resume continues it.' : null;
  const errors = [missing, interruption].filter(Boolean);
  return { files: [...results.values()], errors, shards: lines };
}

/** From the start of the shard's first file to the end of its last. Neighbouring shards overlap. */
function measureMinutes({ spans }, shard) {
  const times = [...spans].flatMap(([test, span]) => (test.shard === shard ? span : []));
  return times.length === 0 ? 0 : (Math.max(...times) - Math.min(...times)) / 60_000;
}

/** Starts the tests in order, each as soon as enough slots are free. */
async function runInSlots(tests, start) {
  const running = new Set();
  let free = SLOTS;
  for (const test of tests) {
    while (test.slots > free) await Promise.race(running);
    free -= test.slots;
    const ended = start(test).then(() => {
      free += test.slots;
      running.delete(ended);
    });
    running.add(ended);
  }
  await Promise.all(running);
}

async function runFile(run, test) {
  if (run.isInterrupted) return;
  // A failure stays on record, with its log, even if a later run passes.
  const earlier = run.store.read(test) ?? run.results.get(test);
  const flaky = earlier && [...(earlier.flaky ?? []), ...earlier.failures];
  const attempt = (earlier?.attempt ?? 0) + 1;
  const log = run.store.locate(test, `${attempt}.log`);
  const output = openSync(join(root, log), 'w');
  const startMs = performance.now();
  const { files, errors, isInterrupted } = await runVitest([test.path], ['ignore', output, output]);
  closeSync(output);
  run.spans.set(test, [startMs, performance.now()]);
  run.isInterrupted ||= isInterrupted;
  if (run.isInterrupted) return;

  const result = {
    path: test.path,
    durationMs: performance.now() - startMs,
    passed: files[0]?.passed ?? 0,
    failures: [...(files[0]?.failures ?? []), ...errors],
    flaky,
    attempt,
  };
  run.results.set(test, result);
  const isStored = run.store.write(test, result);
  const verdict = hasFailed(result) ? 'FAILED' : 'passed';
  const seconds = (result.durationMs / 1000).toFixed(0).padStart(4);
  say(
    `${verdict} ${seconds} s  ${test.path}${isStored ? '' : ' (not stored: files have changed)'}`,
  );
  if (!hasFailed(result)) return;
  const lines = readFileSync(join(root, log), 'utf8').split('\n').slice(-LOG_LINES_SHOWN);
  say(`${lines.join('\n')}\nThe whole log is in ${log}.`);
}

function say(line) {
  process.stderr.write(`${line}\n`);
}
