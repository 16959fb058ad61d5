/**
 * Runs files of the long tier, one shard after another. Each file has a process of its own, so its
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

  const run = { store, results, isInterrupted: false };
  const shards = [];
  for (const shard of new Set(tests.map((test) => test.shard))) {
    const isInShard = (test) => test.shard === shard;
    const startMs = performance.now();
    await runShard(run, runnable.filter(isInShard));
    const minutes = ((performance.now() - startMs) / 60_000).toFixed(1).padStart(4);
    const all = tests.filter(isInShard);
    const passed = all.filter((test) => results.has(test) && !hasFailed(results.get(test)));
    const earlier = all.filter((test) => !due.includes(test)).length;
    const note = earlier > 0 ? `, ${earlier} of them earlier` : '';
    shards.push(`${minutes} min  ${shard}: ${passed.length} of ${all.length} files passed${note}`);
  }
  const interruption = run.isInterrupted ? 'The run was interrupted. --resume continues it.' : null;
  return { files: [...results.values()], errors: [missing, interruption].filter(Boolean), shards };
}

async function runShard(run, tests) {
  // A slow file that starts late would keep the machine to itself at the end.
  const slowestFirst = tests.toSorted((a, b) => b.minutes - a.minutes);
  await runInSlots(slowestFirst, (test) => runFile(run, test));
  for (const test of tests) {
    const first = run.results.get(test);
    if (test.isRetried && first && hasFailed(first)) await runFile(run, test);
  }
}

/** Starts the first test that fits whenever slots are free. */
async function runInSlots(tests, start) {
  const waiting = new Set(tests);
  const running = new Set();
  let free = SLOTS;
  while (waiting.size > 0) {
    for (const test of waiting) {
      if (test.slots > free) continue;
      waiting.delete(test);
      free -= test.slots;
      const ended = start(test).then(() => {
        free += test.slots;
        running.delete(ended);
      });
      running.add(ended);
    }
    await Promise.race(running);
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
