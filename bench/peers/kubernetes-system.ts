/** Kubernetes from its own programs, with etcd and containerd, and without kube-proxy or DNS. */
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { until } from '../../test/rig/until.ts';
import { IMAGE_NAME } from './engines.ts';
import { CNI_PLUGINS, prepareNode, writeImageArchive } from './kubernetes-node.ts';
import type { PeerMachines, StartPeerSystem } from './system.ts';

export const KUBERNETES_PROGRAMS = [
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
  'kubectl',
  'etcd',
  'containerd',
  'ctr',
  'openssl',
  `${CNI_PLUGINS}/bridge`,
];

const run = promisify(execFile);
const API_PORT = 6443;
const START_LIMIT_MS = 300_000;
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const API_SERVER = [
  'kube-apiserver',
  '--etcd-servers=http://127.0.0.1:2379',
  '--tls-cert-file=cert.pem',
  '--tls-private-key-file=key.pem',
  '--token-auth-file=tokens.csv',
  '--authorization-mode=RBAC',
  '--service-account-issuer=https://kubernetes.default.svc',
  '--service-account-key-file=key.pem',
  '--service-account-signing-key-file=key.pem',
  '--service-cluster-ip-range=10.96.0.0/24',
];
const CONTROLLER_FLAGS = ['--kubeconfig=kubeconfig', '--leader-elect=false', '--secure-port=0'];

export const startKubernetes: StartPeerSystem = async (machines, atEnd) => {
  const cwd = await mkdtemp(join(tmpdir(), 'tendril-kubernetes-'));
  atEnd(() => rm(cwd, { recursive: true }));
  const { address, entrance } = machines.manager.host;
  const token = await writeCredentials(cwd, address);
  await writeImageArchive(cwd);
  const start = (role: keyof PeerMachines, command: readonly string[]) => {
    const [program = '', ...words] = [...machines[role].host.command, ...command];
    const log = openSync(join(cwd, 'log'), 'a');
    // Without the variables for proxies.
    const env = { PATH: process.env.PATH, TMPDIR: tmpdir() };
    spawn(program, words, { cwd, env, stdio: ['ignore', log, log] });
    closeSync(log);
  };
  const waitFor = (what: string, ask: () => Promise<unknown>) =>
    until(what, ask, START_LIMIT_MS, () => readFileSync(join(cwd, 'log'), 'utf8').slice(-4_000));
  const port = await entrance(API_PORT);
  const call = connectApi(port, readFileSync(join(cwd, 'cert.pem')), token);
  start('manager', ['etcd']);
  start('manager', [...API_SERVER, `--advertise-address=${address}`]);
  await waitFor('the API of Kubernetes is ready', () => call('GET', '/readyz'));
  start('manager', [
    'kube-controller-manager',
    ...CONTROLLER_FLAGS,
    `--flex-volume-plugin-dir=${cwd}/plugins`,
  ]);
  start('manager', ['kube-scheduler', ...CONTROLLER_FLAGS]);
  for (const role of ['manager', 'worker'] as const)
    start(role, await prepareNode(cwd, role, machines[role].host.address));
  await waitFor('both nodes of Kubernetes are ready', async () => {
    const nodes: { spec: { taints?: unknown } }[] = JSON.parse(
      await call('GET', '/api/v1/nodes'),
    ).items;
    // A node is tainted until the controller has seen it ready.
    return nodes.filter(({ spec }) => !spec.taints).length === 2;
  });
  const file = join(cwd, 'deployment.json');
  const unchanged = { apiVersion: 'apps/v1', kind: 'Deployment', ...deploymentOf('same', [], 0) };
  await writeFile(file, JSON.stringify(unchanged));
  const client = [
    ...['env', `HOME=${cwd}`, 'kubectl', `--kubeconfig=${cwd}/kubeconfig`],
    `--server=https://127.0.0.1:${port}`,
  ];
  return {
    commands: { apply: [...client, 'apply', '-f', file], list: [...client, 'get', 'nodes'] },
    version: (await run('kubelet', ['--version'])).stdout.trim(),
    async create(name, command, replicas) {
      await call('POST', DEPLOYMENTS, deploymentOf(name, command, replicas));
    },
    async remove(name) {
      await call('DELETE', `${DEPLOYMENTS}/${name}`);
    },
  };
};

/** Returns the administrator's token, which all components share. */
async function writeCredentials(cwd: string, address: string): Promise<string> {
  const words = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=bench -keyout key.pem -out cert.pem';
  const names = `subjectAltName=IP:127.0.0.1,IP:${address}`;
  await run('openssl', [...words.split(' '), '-addext', names], { cwd });
  const token = randomUUID();
  const cluster = { server: `https://${address}:${API_PORT}`, 'certificate-authority': 'cert.pem' };
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'bench', cluster }],
    users: [{ name: 'bench', user: { token } }],
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
    'current-context': 'bench',
  };
  await writeFile(join(cwd, 'kubeconfig'), JSON.stringify(config));
  await writeFile(join(cwd, 'tokens.csv'), `${token},bench,bench,system:masters\n`);
  return token;
}

function connectApi(port: number, ca: Buffer, token: string) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return async (method: string, path: string, body?: object): Promise<string> => {
    const sent = request({ host: '127.0.0.1', port, ca, method, path, headers });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    const content = await text(response);
    if (response.statusCode >= 300) throw new Error(`Kubernetes, ${method} ${path}: ${content}`);
    return content;
  };
}

function deploymentOf(name: string, command: readonly string[], replicas: number): object {
  const labels = { app: name };
  const selector = { matchLabels: labels };
  // A kubelet cannot declare more capacity than it has, so the pods reserve nothing.
  const resources = { requests: { cpu: 0, memory: 0 }, limits: { cpu: '100m', memory: '64Mi' } };
  const spec = {
    containers: [{ name, image: IMAGE_NAME, imagePullPolicy: 'Never', command, resources }],
    terminationGracePeriodSeconds: 0,
    automountServiceAccountToken: false,
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'ScheduleAnyway',
        labelSelector: selector,
      },
    ],
  };
  return {
    metadata: { name },
    spec: { replicas, selector, template: { metadata: { labels }, spec } },
  };
}
