/**
 * `npm run record-demo`: runs the demo in a terminal, follows two of its suggestions, and writes
 * the screens to docs/demo.svg. It leaves out the start, and shortens long waits.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { drawAnimation, drawRows } from './steps/terminal-svg.mjs';

const SIZE = { cols: 80, rows: 26 };
const SAMPLE_MS = 100;
const FRAME_MIN_MS = 500;
const FRAME_MAX_MS = 2_000;
const READING_MS = 4_000;
const STEP_TIMEOUT_MS = 600_000;
/** A screen in which only these have changed is not worth a frame. */
const AGES = /\b(\d+[smh])+\b|\s/g;

installDependencies();
const { Terminal } = (await import('@xterm/headless')).default;
const terminal = new Terminal({ ...SIZE, allowProposedApi: true });
const command = `stty cols ${SIZE.cols} rows ${SIZE.rows}; exec node scripts/run-program.mjs demo`;
const demo = spawn('script', ['--quiet', '--command', command, '/dev/null'], {
  cwd: root,
  env: { ...process.env, TERM: 'xterm', NO_COLOR: '' },
});
const exited = once(demo, 'exit');
demo.stdout.on('data', (bytes) => terminal.write(bytes));

const frames = [];
try {
  await record('npm start', (screen) => isSettled(screen, 3));
  frames.splice(0, frames.length - 1);
  const [setUp] = /^\. \S+/m.exec(readScreen());
  const run = (line) => promisify(execFile)('bash', ['-ec', `${setUp}\n${line}`]);

  const [, kill, node] = /^(kill -9 \d+) +kill (\S+),/m.exec(readScreen());
  const hasMoved = (screen) => !new RegExp(`RUNNING +${node} `).test(screen);
  await run(kill);
  await record(`${kill}   # ${node} fails`, (screen) => hasMoved(screen) && isSettled(screen, 3));

  const scale = 'tendril scale web 5';
  await Promise.all([run(scale), record(scale, (screen) => isSettled(screen, 5))]);
  writeFileSync(join(root, 'docs/demo.svg'), drawAnimation(frames, SIZE));
} finally {
  // Ctrl-C makes the demo remove its processes and files.
  if (demo.exitCode === null) demo.stdin.write('\u0003');
  await exited;
}

async function record(caption, isDone) {
  const deadlineMs = Date.now() + STEP_TIMEOUT_MS;
  let previous = null;
  while (demo.exitCode === null && Date.now() < deadlineMs) {
    await delay(SAMPLE_MS);
    const screen = readScreen();
    // On a busy machine, the demo repeats its last state while it waits for the root.
    if (screen.includes('has not responded')) continue;
    const state = screen.replaceAll(AGES, '');
    if (state !== previous) frames.push({ caption, rows: drawRows(terminal), ms: FRAME_MIN_MS });
    previous = state;
    const frame = frames.at(-1);
    frame.ms = isDone(screen) ? READING_MS : Math.min(frame.ms + SAMPLE_MS, FRAME_MAX_MS);
    if (isDone(screen)) return;
  }
  throw new Error(`the demo did not settle after "${caption}". It shows:\n${readScreen()}`);
}

function readScreen() {
  const { active } = terminal.buffer;
  const read = (_, row) => active.getLine(active.baseY + row).translateToString(true);
  return Array.from({ length: SIZE.rows }, read).join('\n');
}

function isSettled(screen, webInstances) {
  const rows = /^INSTANCE .*?\n(.*?)\n\n/ms.exec(screen)?.[1].split('\n') ?? [];
  return (
    rows.every((row) => / (RUNNING|LOST) /.test(row)) &&
    rows.filter((row) => /^web\S* +RUNNING /.test(row)).length === webInstances
  );
}
