/**
 * Nomad with the driver `docker` or `raw_exec`, and otherwise its default settings. The driver
 * `exec` isolates more than Tendril does, but it builds a chroot for each task.
 */
import { execFile, spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../../test/rig/until.ts';
import { IMAGE_NAME, startEngines } from './engines.ts';
import type { PeerMachines, StartPeerSystem } from './system.ts';

const HTTP_PORT = 4646;
const OUTPUT_KEPT = 2_000;

type NomadDriver = 'docker' | 'raw_exec';

export function nomadWith(driver: NomadDriver): StartPeerSystem {
  return async (machines, atEnd) => {
    const engines = driver === 'docker' ? await startEngines(machines, atEnd) : null;
    const { stdout } = await promisify(execFile)('nomad', ['version']);
    const directory = await mkdtemp(join(tmpdir(), 'tendril-nomad-'));
    atEnd(() => rm(directory, { recursive: true }));
    let output = '';
    for (const role of ['manager', 'worker'] as const) {
      const file = join(directory, `${role}.json`);
      // By default, Nomad deletes an image that no task uses, and there is no registry here.
      const config = engines
        ? { endpoint: engines[role].dockerHost, gc: [{ image: false }] }
        : { enabled: true };
      const plugin = [{ [driver]: [{ config: [config] }] }];
      await writeFile(file, JSON.stringify({ ...configOf(role, machines, directory), plugin }));
      const [first = '', ...words] = [...machines[role].host.command, 'nomad'];
      // Nomad reads many variables, such as those for proxies and clouds.
      const env = { PATH: process.env.PATH, TMPDIR: tmpdir() };
      const agent = spawn(first, [...words, 'agent', '-config', file], { env });
      for (const stream of [agent.stdout, agent.stderr])
        stream.on('data', (text) => {
          output = `${output}${text}`.slice(-OUTPUT_KEPT);
        });
    }
    const url = `http://127.0.0.1:${await machines.manager.host.entrance(HTTP_PORT)}`;
    const call = async (method: string, path: string, body?: object): Promise<unknown> => {
      const response = await fetch(`${url}/v1${path}`, {
        method,
        body: JSON.stringify(body) ?? null,
      });
      if (!response.ok) throw new Error(`Nomad, ${method} ${path}: ${await response.text()}`);
      return response.json();
    };
    const countReady = async () => {
      const nodes = (await call('GET', '/nodes')) as readonly { readonly Status: string }[];
      return nodes.filter(({ Status }) => Status === 'ready').length;
    };
    const isReady = async () => (await countReady()) === 2;
    await until('both nodes of Nomad are ready', isReady, 120_000, () => output);
    const job = join(directory, 'job.json');
    await writeFile(job, JSON.stringify({ Job: jobOf(driver, 'unchanged', ['true'], 0) }));
    const client = ['env', `NOMAD_ADDR=${url}`, 'nomad'];
    const apply = [...client, 'job', 'run', '-detach', '-json', job];
    return {
      ...(engines && { commands: { apply, list: [...client, 'node', 'status'] } }),
      version: [...stdout.split('\n', 1), ...(engines ? [engines.version] : [])].join(' on '),
      async create(name, command, replicas) {
        await call('POST', '/jobs', { Job: jobOf(driver, name, command, replicas) });
      },
      async remove(name) {
        await call('DELETE', `/job/${name}`);
      },
    };
  };
}

function configOf(role: keyof PeerMachines, machines: PeerMachines, directory: string): object {
  return {
    name: role,
    data_dir: join(directory, role),
    bind_addr: machines[role].host.address,
    disable_update_check: true,
    server: role === 'manager' ? { enabled: true, bootstrap_expect: 1 } : { enabled: false },
    client: {
      enabled: true,
      servers: [machines.manager.host.address],
      network_interface: 'out',
      // As for Tendril: the reservations of all instances fit.
      cpu_total_compute: 1_000_000,
      memory_total_mb: 1_000_000,
    },
  };
}

function jobOf(
  driver: NomadDriver,
  name: string,
  [command, ...args]: readonly string[],
  replicas: number,
): object {
  const task = {
    Name: name,
    Driver: driver,
    Config: { command, args, image: driver === 'docker' ? IMAGE_NAME : undefined },
    Resources: { CPU: 100, MemoryMB: 64 },
    LogConfig: { MaxFiles: 2, MaxFileSizeMB: 5 },
  };
  const group = {
    Name: name,
    Count: replicas,
    Tasks: [task],
    // By default Nomad fills one node first, and reserves 300 MB of disk for each instance.
    Spreads: [{ Attribute: `\${node.unique.name}`, Weight: 100 }],
    EphemeralDisk: { SizeMB: 11 },
  };
  return { ID: name, Type: 'service', TaskGroups: [group] };
}
