/**
 * What docs/how-to/containers.md promises. The engine has to manage its own firewall, so
 * call this only within `inOwnNetwork`.
 */
import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { serviceOfId } from '../../src/core/base/ids.ts';
import { fullName, namespaceOfId, shortId } from '../../src/core/base/namespaces.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type { StartRequest } from '../../src/ports/runtime.ts';
import type { EngineRig } from '../rig/docker.ts';
import { containerFixture } from './container-fixture.ts';
import { RuntimeNode, until } from './runtime-node.ts';

/** Responds with the id of its instance on two ports that it does not declare. */
const SERVER = 'for p in 81 82; do nc -ll -p $p -e echo $TENDRIL_INSTANCE & done; wait';
const subnets = [{ subnet: '10.77.0.0/24', range: '10.77.0.128/25' }];
const on = (...networks: (string | object)[]) => ({
  networks: networks.map((one) => (typeof one === 'string' ? { name: one } : one)),
});

class NetworkNode extends RuntimeNode {
  readonly warnings: string[] = [];
  readonly #requests = new Map<string, StartRequest>();
  readonly #image: string;

  constructor(engine: EngineRig, image: string) {
    super(containerFixture(engine, image), tmpdir(), `uid-${performance.now()}`);
    this.#image = image;
  }

  requestOf(id: string, fields: object): StartRequest {
    const program = { runtime: 'container', image: this.#image, command: ['sh', '-c', SERVER] };
    const spec = serviceSpecSchema.parse({ ...program, stopGrace: 0, ...fields });
    const service = fullName(shortId(serviceOfId(id)), namespaceOfId(id));
    const onWarning = (warning: string) => void this.warnings.push(warning);
    return { assignment: { id, service, spec }, hostPorts: {}, address: '127.0.0.1', onWarning };
  }

  async run(id: string, fields: object, note?: string): Promise<void> {
    const request = { ...this.requestOf(id, fields), note };
    this.#requests.set(id, request);
    this.started.add(id);
    await this.runtime.start(request);
  }

  async stage(id: string, fields: object): Promise<void> {
    await this.runtime.stage?.(this.requestOf(id, fields));
  }

  async sh(id: string, script: string): Promise<string> {
    const request = this.#requests.get(id);
    if (!request) throw new Error(`${id} was not started`);
    return (await this.execute(request, script)).lines.join('\n');
  }

  /** Returns the id of the instance that responds, or '' if none does. */
  ask(id: string, host: string, port = 81): Promise<string> {
    return this.sh(id, `timeout 2 nc ${host} ${port} < /dev/null 2> /dev/null`);
  }
}

interface NetworkSuite {
  readonly engine: EngineRig;
  readonly node: NetworkNode;
  /** Another node on the same engine. */
  readonly other: NetworkNode;
  /** The names of the networks that `node` has created. */
  networks(): Promise<string[]>;
}

/** `image`: one with busybox, which the engine has. */
export function networkConformance(engineOf: () => EngineRig, image: string): void {
  describe('networks', () => {
    let suite: NetworkSuite;

    beforeEach(async () => {
      const engine = engineOf();
      const [node, other] = [new NetworkNode(engine, image), new NetworkNode(engine, image)];
      const filter = ['--filter', `label=tendril.node=${node.uid}`, '--format', '{{.Name}}'];
      const networks = async () =>
        (await engine.docker('network', 'ls', ...filter)).split('\n').filter(Boolean);
      suite = { engine, node, other, networks };
      await Promise.all([node.open(), other.open()]);
    });
    afterEach(async () => {
      await Promise.all([suite.node.dispose(), suite.other.dispose()]);
      expect(await suite.networks()).toEqual([]);
    });

    reachTests(() => suite);
    changeTests(() => suite);
    refusalTests(() => suite);
    sharingTests(() => suite);
  });
}

function reachTests(suite: () => NetworkSuite): void {
  test('names lead to every port within a network, and nothing leads across', async () => {
    const { node } = suite();
    const back = { name: 'back', internal: true, subnets };
    await Promise.all([
      node.run('web-1', on('front')),
      node.run('api-2', on('front', { ...back, aliases: ['my_api'] })),
      node.run('db-3', on({ ...back, ipv4Address: '10.77.0.5' })),
    ]);
    expect(await node.ask('web-1', 'api')).toBe('api-2');
    expect(await node.ask('web-1', 'web')).toBe('web-1');
    expect(await node.ask('api-2', 'db', 82)).toBe('db-3');
    expect(await node.ask('api-2', '10.77.0.5')).toBe('db-3');
    expect(await node.ask('db-3', 'my_api')).toBe('api-2');
    expect(await node.ask('web-1', '10.77.0.5')).toBe('');
    // Docker 20.10 gives an internal network a default route, and drops the packets instead.
    const outside = await node.sh('web-1', 'hostname -i');
    expect(await node.ask('db-3', outside)).toBe('');
    const format = ['--filter', 'name=-back-', '--format', '{{.Internal}}'];
    expect(await suite().engine.docker('network', 'ls', ...format)).toBe('true');
    // busybox has no UDP server, but the kernel counts the datagrams for ports without a listener.
    const countUnheard = () => node.sh('db-3', `awk '/^Udp: [0-9]/ { print $3 }' /proc/net/snmp`);
    const before = Number(await countUnheard());
    await node.sh('api-2', 'timeout 1 tftp -g -r a db');
    expect(Number(await countUnheard())).toBeGreaterThan(before);
  });

  test('namespaces, levels and nodes never share a network (docker/separate-networks)', async () => {
    const { networks, node, other } = suite();
    await Promise.all([
      ...['db-1', 'shop_db-1', 'db-1.1'].map((id) => node.run(id, on('back'))),
      other.run('db-2', on('back')),
      node.run('db-7.0.1.0.1', on('back'), 'a task of the parent'),
    ]);
    expect(await networks()).toHaveLength(3);
    for (const id of ['db-1', 'shop_db-1', 'db-1.1']) expect(await node.ask(id, 'db')).toBe(id);
    expect(await node.ask('db-7.0.1.0.1', 'db')).toBe('db-1.1');
    const address = (await node.runtime.networkClient?.('db-1'))?.address ?? '';
    expect(await node.ask('db-1', address)).toBe('db-1');
    const outsiders = [node.ask('shop_db-1', address), other.ask('db-2', address)];
    expect(await Promise.all(outsiders)).toEqual(['', '']);
  });

  test('joins an external network and leaves it in place', async () => {
    const { engine, node, other } = suite();
    const proxy = on({ name: 'proxy', external: true });
    await expect(node.stage('web-1', proxy)).rejects.toMatchObject({
      code: 'node_unsuitable',
      message: expect.stringContaining('the external network proxy does not exist'),
    });
    await engine.docker('network', 'create', 'proxy');
    await Promise.all([node.run('web-1', proxy), other.run('caddy-1', proxy)]);
    expect(await other.ask('caddy-1', 'web')).toBe('web-1');
    await Promise.all([node.runtime.remove('web-1'), other.runtime.remove('caddy-1')]);
    await engine.docker('network', 'rm', 'proxy');
  });
}

function changeTests(suite: () => NetworkSuite): void {
  test('a stopped container keeps its network, and survives its removal', async () => {
    const { engine, networks, node } = suite();
    await Promise.all([node.run('db-1', on('a', 'b')), node.run('web-2', on('b'))]);
    await node.sh('db-1', 'echo kept > /file');
    await node.runtime.stop('db-1', 0);
    await node.restart();
    await node.runtime.list();
    await node.runtime.remove('web-2');
    await node.run('db-1', on('a', 'b'));
    expect(await node.sh('db-1', 'cat /file')).toBe('kept');

    await node.runtime.stop('db-1', 0);
    await engine.docker('network', 'rm', ...(await networks()));
    await node.run('db-1', on('a', 'b'));
    expect(await node.ask('db-1', 'db')).toBe('db-1');
  });

  test('an update removes no network (docker/update-keeps-network)', async () => {
    const { engine, networks, node } = suite();
    const readId = async () =>
      engine.docker('network', 'inspect', '-f', '{{.Id}}', ...(await networks()));
    await node.stage('db-1', on('back'));
    const first = await readId();
    await node.run('db-1', on('back'));
    await node.stage('db-2', on('back'));
    await node.runtime.remove('db-1');
    await node.run('db-2', on('back'));
    expect(await readId()).toBe(first);
  });

  test('the network of a dropped staging gives way to one that needs its subnet', async () => {
    const { networks, node } = suite();
    await node.stage('db-1', on({ name: 'back', subnets }));
    await node.run('shop_db-2', on({ name: 'back', subnets }));
    expect(await networks()).toHaveLength(1);
  });

  test('a changed definition gives a new network, and the old one goes with its users', async () => {
    const { engine, networks, node } = suite();
    await node.run('db-1', on('back'));
    await node.run('api-2', on({ name: 'back', subnets }));
    expect(node.warnings).toEqual([expect.stringContaining('db had another definition')]);
    await node.runtime.remove('db-1');
    expect(await networks()).toHaveLength(1);

    const internal = on({ name: 'back', subnets, internal: true });
    await node.stage('db-3', internal);
    await expect(node.run('db-3', internal)).rejects.toThrow('which is in use by api');
    await node.runtime.stop('api-2', 0);
    await node.run('db-3', internal);
    expect(await node.sh('db-3', 'hostname -i')).toMatch(/^10\.77\.0\./);
    expect(
      await engine.docker('network', 'inspect', '-f', '{{.Internal}}', ...(await networks())),
    ).toBe('true');
  });
}

function refusalTests(suite: () => NetworkSuite): void {
  test('staging refuses a subnet that is taken (docker/no-shadowed-routes)', async () => {
    const { node } = suite();
    const fixed = on({ name: 'back', subnets, ipv4Address: '10.77.0.5' });
    await node.run('db-1', fixed);
    await expect(node.run('db-2', fixed)).rejects.toThrow(
      'another container has its fixed address',
    );
    await expect(node.stage('shop_db-3', fixed)).rejects.toThrow('another network on the node');
    execFileSync('ip', ['route', 'replace', '10.99.0.0/16', 'dev', 'lo']);
    execFileSync('ip', ['-6', 'route', 'replace', 'fd00:99::/48', 'dev', 'lo']);
    for (const [subnet, route] of [
      ['10.99.3.0/24', '10.99.0.0/16'],
      ['fd00:99:0:3::/64', 'fd00:99::/48'],
    ]) {
      const shadowing = on({ name: 'vpn', enableIpv6: true, subnets: [{ subnet }] });
      await expect(node.stage('db-4', shadowing)).rejects.toThrow(
        `overlaps ${route}, to which the node has a route`,
      );
    }
  });

  test('staging reports that the engine has no subnet left, and keeps no network', async () => {
    const { networks, node } = suite();
    await expect(node.stage('db-1', on(...'abcdefgh'))).rejects.toThrow('has no free subnet');
    expect(await networks()).toEqual([]);
  });
}

function sharingTests(suite: () => NetworkSuite): void {
  const joiner = { networkOf: 'vpn', command: ['sleep', '1000000'] };

  test('a container follows the owner of its network (docker/follow-network-owner)', async () => {
    const { node } = suite();
    const rejoin = async (exits: number, owner: string) => {
      await until('it is stopped', () => node.exitsOf('app-2').length === exits);
      await node.run('app-2', joiner);
      expect(await node.ask('app-2', '127.0.0.1')).toBe(owner);
      expect(await node.ask('app-2', 'vpn')).toBe(owner);
    };
    await expect(node.run('app-2', joiner)).rejects.toThrow('has no running container');
    await node.run('vpn-1', on('front'));
    await expect(node.run('shop_app-2', joiner)).rejects.toThrow('has no running container');
    await rejoin(0, 'vpn-1');

    await node.runtime.stop('vpn-1', 0);
    await node.restart();
    await node.runtime.list();
    await node.run('vpn-1', on('front'));
    await rejoin(1, 'vpn-1');

    await node.run('vpn-3', on('front'));
    expect(await node.ask('app-2', '127.0.0.1')).toBe('vpn-1');
    await node.runtime.remove('vpn-1');
    await rejoin(2, 'vpn-3');

    await node.runtime.remove('vpn-3');
    await node.run('vpn-4', on('front'));
    await rejoin(3, 'vpn-4');
    expect(node.exitsOf('app-2').map(({ exitCode }) => exitCode)).toEqual([null, null, null]);
  });

  test('sharing a network gives no host access (docker/no-borrowed-access)', async () => {
    const { node } = suite();
    const tuned = on({ name: 'a', driverOptions: { 'com.docker.network.driver.mtu': '1400' } });
    await node.run('vpn-1', tuned);
    await expect(node.run('app-2', joiner)).rejects.toThrow('list the same networks');
    await node.run('app-2', { ...joiner, ...tuned });
    expect(await node.sh('app-2', 'cat /sys/class/net/eth0/mtu')).toBe('1400');
    await node.run('lan-3', { hostNetwork: true, command: joiner.command });
    await expect(node.run('app-4', { networkOf: 'lan' })).rejects.toThrow('network of the node');
  });

  test('with noNetwork, a container has only a loopback interface', async () => {
    const { node } = suite();
    await node.run('job-1', { noNetwork: true });
    expect(await node.sh('job-1', 'ip -o -4 address')).toMatch(/^1: lo [^\n]*$/);
  });
}
