/**
 * Lists the TCP connections in one network namespace with `ss` of iproute2.
 *
 * A shell in that namespace starts `ss` once for each request. A second `ss` runs continuously and
 * prints each connection when it closes, so that short-lived connections are seen too. Both exit
 * with this process, because the shell's input then closes.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { SerialQueue } from '../../async/serial-queue.ts';
import { type Connection, readConnections } from './connection-lines.ts';

/**
 * The script that the shell runs. It follows closing connections with `ss -E`, which is ready once
 * /proc/net/netlink shows that its netlink socket (protocol 4) has joined a group. `ss -E` exits if
 * it loses an event, so the script restarts it when needed. stdbuf flushes the output, because
 * older versions of ss do not.
 */
const SCRIPT = `
follow() {
  stdbuf -oL ss -tinHOE >&3 &
  follower=$!
  until grep -q "^[0-9a-f]* *4 *$follower *[0-9a-f]*[1-9a-f]" /proc/net/netlink; do
    kill -0 $follower 2>/dev/null || exit
    sleep 0.01
  done
}
follow
while read -r ports; do
  kill -0 $follower 2>/dev/null || follow
  ss -tinHO state established "$ports" || break
  echo
done
kill $follower
wait`;

type ConnectionListener = (connections: readonly Connection[]) => void;

interface Shell {
  readonly process: ChildProcess;
  /** Resolves with the reason when the shell has exited. */
  readonly ended: Promise<string>;
  /** Called with complete lines. */
  onResponse(lines: string): void;
}

export class SocketLister {
  readonly #command: readonly string[];
  readonly #onClosed: ConnectionListener;
  readonly #queue = new SerialQueue();
  #shell: Shell | null = null;

  /** `enter` is a command prefix that runs a command in the network namespace. */
  constructor(enter: readonly string[], onClosed: ConnectionListener) {
    this.#command = [...enter, 'sh', '-c', SCRIPT];
    this.#onClosed = onClosed;
  }

  /**
   * Finds the open connections to these ports, and passes them to `onFound` in batches. Restarts
   * the shell if it has exited.
   */
  list(ports: readonly number[], onFound: ConnectionListener): Promise<void> {
    return this.#queue.run(async () => {
      this.#shell ??= this.#start();
      const shell = this.#shell;
      const answered = new Promise<null>((resolve) => {
        shell.onResponse = (lines) => {
          onFound(readConnections(lines));
          // An empty line ends the response.
          if (lines === '\n' || lines.endsWith('\n\n')) resolve(null);
        };
      });
      const conditions = ports.map((port) => `sport = :${port}`).join(' or ');
      shell.process.stdin?.write(`( ${conditions} )\n`);
      const failure = await Promise.race([answered, shell.ended]);
      if (failure === null) return;
      this.#shell = null;
      throw new Error(failure);
    });
  }

  /** Resolves when the shell and its processes have exited. */
  close(): Promise<void> {
    return this.#queue.run(async () => {
      this.#shell?.process.stdin?.end();
      await this.#shell?.ended;
      this.#shell = null;
    });
  }

  #start(): Shell {
    const [program = '', ...words] = this.#command;
    const child = spawn(program, words, {
      cwd: '/',
      env: { ...process.env, LC_ALL: 'C' },
      stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    });
    let problem = '';
    const shell: Shell = {
      process: child,
      ended: new Promise((resolve) => {
        child.once('error', ({ message }) => resolve(message));
        child.once('close', () => resolve(problem || 'ss exited'));
      }),
      onResponse: () => undefined,
    };
    // Close the streams when the shell exits. If only the shell was killed, the long-running `ss`
    // would keep them open.
    child.once('exit', (_, signal) => {
      if (signal !== null) for (const stream of child.stdio) stream?.destroy();
    });
    // Ignore write errors, because the shell may exit before it reads a request.
    child.stdin.on('error', () => undefined);
    onLines(child.stdout, (lines) => shell.onResponse(lines));
    onLines(child.stderr, (lines) => {
      problem ||= lines.trim();
    });
    onLines(child.stdio[3] as Readable, (lines) => this.#onClosed(readConnections(lines)));
    return shell;
  }
}

/** Calls `read` with one or more whole lines. */
function onLines(input: Readable, read: (lines: string) => void): void {
  let rest = '';
  input.setEncoding('latin1').on('data', (text: string) => {
    const end = text.lastIndexOf('\n') + 1;
    if (end > 0) read(rest + text.slice(0, end));
    rest = end > 0 ? text.slice(end) : rest + text;
  });
}
