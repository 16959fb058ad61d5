// Tells a Node server which of its users Tendril has moved to another instance, and serves the
// requests of tendril-client.mjs (docs/how-to/self-organising.md). It has no dependencies.
// tendril-server.d.mts describes the interface.
import { EventEmitter } from 'node:events';
import { get } from 'node:http';
import { BlockList, isIP } from 'node:net';
import { createInterface } from 'node:readline';

const PATH = '/.well-known/tendril-move';
/** Shorter than the idle timeouts of most proxies and NAT gateways. */
const WAIT_MS = 25_000;
const RETRY_MS = 500;

export class Moves extends EventEmitter {
  #socketPath;
  #instance = null;
  #moves = [];
  #waiting = new Set();
  #watch = null;
  #retry;
  #isClosed = false;

  constructor(socketPath = process.env.TENDRIL_SOCKET) {
    super();
    this.#socketPath = socketPath;
    if (socketPath) this.#connect();
  }

  targetOf(userAddress) {
    const version = isIP(userAddress ?? '');
    if (version === 0) return null;
    return (
      this.#moves.find(({ users }) => users.check(userAddress, `ipv${version}`))?.target ?? null
    );
  }

  handle(request, response) {
    const [path, query] = request.url.split('?');
    if (path !== PATH) return false;
    const user = request.socket.remoteAddress;
    const answer = () => {
      forget();
      response.writeHead(200, {
        'content-type': 'application/json',
        'cache-control': 'no-store',
        // Each instance is another origin to a browser.
        'access-control-allow-origin': '*',
        // The client would wait again on this connection, and `server.close()` would never finish.
        ...(this.#isClosed && { connection: 'close' }),
      });
      response.end(JSON.stringify({ instance: this.#instance, target: this.targetOf(user) }));
    };
    const waiting = { user, answer };
    const timer = setTimeout(answer, WAIT_MS);
    const forget = () => {
      clearTimeout(timer);
      this.#waiting.delete(waiting);
    };
    this.#waiting.add(waiting);
    response.on('close', forget);
    if (query !== 'wait' || this.targetOf(user)) answer();
    return true;
  }

  close() {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    this.#watch?.destroy();
    for (const { answer } of this.#waiting) answer();
  }

  /** The socket closes while Tendril restarts. The last known moves apply in the meantime. */
  #connect() {
    const options = { socketPath: this.#socketPath, path: '/moves?watch', agent: false };
    this.#watch = get(options, (response) => {
      if (response.statusCode !== 200) return void response.resume();
      createInterface({ input: response })
        .on('line', (line) => this.#update(line))
        .on('error', () => undefined);
    });
    this.#watch.on('error', () => undefined);
    this.#watch.on('close', () => {
      if (!this.#isClosed) this.#retry = setTimeout(() => this.#connect(), RETRY_MS);
    });
  }

  #update(line) {
    if (!line.endsWith(']}')) return; // the connection broke in the middle of a line
    const { instance, moves } = JSON.parse(line);
    this.#instance = instance;
    this.#moves = moves.map(({ address, network, port }) => {
      const [first, bits] = network.split('/');
      const users = new BlockList();
      users.addSubnet(first, Number(bits), `ipv${isIP(first)}`);
      return { users, target: { address, port } };
    });
    for (const { answer, user } of this.#waiting) if (this.targetOf(user)) answer();
    this.emit('change');
  }
}
