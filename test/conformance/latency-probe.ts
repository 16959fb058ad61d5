/**
 * Tests of the `latency-probe/` invariants of src/ports/latency-probe.ts, for every adapter, with
 * real connections.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../src/core/base/limits/limits.ts';
import type { LatencyProbe, UserRoundTrip } from '../../src/ports/latency-probe.ts';
import { freePort } from '../rig/free-port.ts';
import { Network } from '../rig/network.ts';
import { until } from '../rig/until.ts';

const BOUND_MS = 10_000;
const ECHO_PORT = 8080;
const ECHO = `require('net').createServer((user) => user.pipe(user)).listen(${ECHO_PORT}, () => console.log('listens'))`;
const USER = `require('net').connect(${ECHO_PORT}, process.argv[1]).on('data', () => console.log('echo')).write('x')`;

export function describeLatencyProbe(name: string, openProbe: () => Promise<LatencyProbe>): void {
  describe(`latency probe: ${name}`, () => {
    let probe: LatencyProbe;
    const servers: Server[] = [];
    const users: Socket[] = [];
    const programs: ChildProcess[] = [];

    beforeEach(async () => {
      probe = await openProbe();
    });

    afterEach(async () => {
      await probe.close();
      for (const user of users.splice(0)) user.destroy();
      for (const program of programs.splice(0)) program.kill('SIGKILL');
      for (const server of servers.splice(0)) server.close();
    });

    /** Listens for IPv4 and IPv6. */
    async function listen(): Promise<number> {
      const server = createServer((user) => user.on('error', () => undefined).pipe(user));
      // A user on the same machine could have the same port, if the kernel had chosen it.
      const port = await freePort();
      servers.push(server.listen({ port, host: '::', backlog: 1_024 }));
      await once(server, 'listening');
      return port;
    }

    /** Watches a server in this process. */
    async function instance(id: string): Promise<number> {
      const port = await listen();
      await probe.watch({ id, pid: process.pid, ports: [port] });
      return port;
    }

    async function arrive(port: number, host = '127.0.0.1', localAddress = host): Promise<Socket> {
      const user = connect({ port, host, localAddress });
      users.push(user);
      user.write('x');
      await once(user, 'data');
      return user;
    }

    async function leave(user: Socket): Promise<void> {
      user.destroy();
      await once(user, 'close');
    }

    /** Reads until there are that many round trips. */
    async function roundTrips(id: string, count: number): Promise<readonly UserRoundTrip[]> {
      const found: UserRoundTrip[] = [];
      await until(
        `${count} round trips of ${id}`,
        async () => found.push(...(await probe.read(id)).roundTrips) >= count,
        BOUND_MS,
        () => `found ${found.length}`,
      );
      return found;
    }

    async function connected(id: string, expected: readonly string[]): Promise<void> {
      let last: readonly string[] = [];
      await until(
        `${expected} at ${id}`,
        async () => {
          last = [...(await probe.read(id)).connected].sort();
          return last.join() === [...expected].sort().join();
        },
        BOUND_MS,
        () => `connected: ${last}`,
      );
    }

    it('gives the round trip that the kernel has measured, over IPv4 and IPv6', async () => {
      const port = await instance('web');
      for (const host of ['127.0.0.2', '::1']) {
        const user = await arrive(port, host);
        const found = await roundTrips('web', 1);
        expect(new Set(found.map(({ address }) => address))).toEqual(new Set([host]));
        const filter = `sport = :${port} and dport = :${user.localPort}`;
        const { stdout } = await promisify(execFile)('ss', ['-tinHO', filter]);
        const [, known] = / rtt:([\d.]+)\//.exec(stdout) ?? [];
        expect(found.at(-1)?.latencyMs).toBeCloseTo(Number(known), 1);
        await leave(user);
        await roundTrips('web', 1);
      }
      await connected('web', []);
    });

    it('latency-probe/report-short-connections: reports a short connection once', async () => {
      const port = await instance('web');
      for (const user of ['127.0.0.3', '127.0.0.4'])
        await leave(await arrive(port, '127.0.0.1', user));
      const found = [...(await roundTrips('web', 2))];
      await arrive(port, '127.0.0.1', '127.0.0.5');
      found.push(...(await roundTrips('web', 1)));
      expect(found.map(({ address }) => address).sort()).toEqual([
        '127.0.0.3',
        '127.0.0.4',
        '127.0.0.5',
      ]);
      expect((await probe.read('web')).roundTrips).toEqual([]);
    });

    it('latency-probe/own-ports-only: tells instances apart, and ignores other connections', async () => {
      const [one, two, other] = [await instance('one'), await instance('two'), await listen()];
      await arrive(other, '127.0.0.1', '127.0.0.9');
      await arrive(one, '127.0.0.1', '127.0.0.6');
      await arrive(one, '127.0.0.1', '127.0.0.6');
      await arrive(two, '127.0.0.1', '127.0.0.7');
      await Promise.all([connected('one', ['127.0.0.6']), connected('two', ['127.0.0.7'])]);
      await probe.unwatch('one');
      expect(await probe.read('one')).toEqual({ connected: [], roundTrips: [] });
      await connected('two', ['127.0.0.7']);
    });

    it('knows who is connected, also from before', async () => {
      const port = await listen();
      const [old, idle] = [await arrive(port, '::1'), await arrive(port, '127.0.0.8')];
      await probe.watch({ id: 'web', pid: process.pid, ports: [port] });
      expect((await roundTrips('web', 2)).map(({ address }) => address).sort()).toEqual([
        '127.0.0.8',
        '::1',
      ]);
      await arrive(port, '127.0.0.9');
      await connected('web', ['::1', '127.0.0.8', '127.0.0.9']);
      old.write('x');
      expect((await roundTrips('web', 1)).at(-1)?.address).toBe('::1');
      await leave(old);
      await connected('web', ['127.0.0.8', '127.0.0.9']);
      await leave(idle);
      await connected('web', ['127.0.0.9']);
    });

    it('marks only the first round trip of a connection as new', async () => {
      const user = await arrive(await instance('web'), '127.0.0.2');
      expect((await roundTrips('web', 1))[0]?.isNew).toBe(true);
      user.write('x');
      expect((await roundTrips('web', 1)).filter(({ isNew }) => isNew)).toEqual([]);
    });

    it('lets an instance take over the port of another one', async () => {
      const port = await instance('old');
      await probe.watch({ id: 'new', pid: process.pid, ports: [port] });
      await probe.unwatch('old');
      await arrive(port, '127.0.0.1', '127.0.0.6');
      await connected('new', ['127.0.0.6']);
    });

    it('watches an instance in a network namespace of its own', async () => {
      const network = await Network.open();
      try {
        const [server, remote] = [await network.add('server'), await network.add('remote')];
        const run = async (command: readonly string[], script: string, ...words: string[]) => {
          const [program = '', ...rest] = [...command, process.execPath, '-e', script, ...words];
          const child = spawn(program, rest, { stdio: ['ignore', 'pipe', 'inherit'] });
          programs.push(child);
          await once(child.stdout, 'data');
          return child;
        };
        const { pid = 0 } = await run(server.command, ECHO);
        const port = await instance('here');
        await probe.watch({ id: 'there', pid, ports: [ECHO_PORT, port] });
        const user = await run(remote.command, USER, server.address);
        await arrive(port);
        await Promise.all([connected('there', [remote.address]), connected('here', ['127.0.0.1'])]);
        user.kill('SIGKILL');
        await connected('there', []);
        // As when the instance ends before it is unwatched.
        for (const program of programs) program.kill('SIGKILL');
        await connected('there', []);
      } finally {
        await network.close();
      }
    });

    it('follows thousands of users', async () => {
      const port = await instance('web');
      const addresses = Array.from({ length: 2_000 }, (_, at) => `127.1.${at >> 8}.${at & 255}`);
      for (let at = 0; at < addresses.length; at += 100)
        await Promise.all(
          addresses.slice(at, at + 100).map((address) => arrive(port, '127.0.0.1', address)),
        );
      await connected('web', addresses);
      await Promise.all(users.map(leave));
      await connected('web', []);
    });

    it('knows who is connected after more changes than it can hold', async () => {
      const port = await instance('web');
      await arrive(port, '127.0.0.1', '127.0.0.6');
      await connected('web', ['127.0.0.6']);
      for (let left = limits.changedConnections + 100; left > 0; left -= 100)
        await Promise.all(Array.from({ length: 100 }, async () => reset(await arrive(port))));
      const { roundTrips: found } = await probe.read('web');
      expect(found.length).toBeLessThanOrEqual(limits.changedConnections + 1);
      expect(found.length).toBeGreaterThan(limits.changedConnections / 2);
      await connected('web', ['127.0.0.6']);
    });
  });
}

/** Closes without the state TIME-WAIT, which keeps the port for a minute. */
async function reset(user: Socket): Promise<void> {
  user.resetAndDestroy();
  await once(user, 'close');
}
