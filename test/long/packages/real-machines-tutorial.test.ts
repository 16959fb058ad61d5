/**
 * Follows docs/tutorials/getting-started.md and the README's commands on four machines, each with
 * its own network, host name and home. packages.test.ts covers the installation.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { ensureBuilt } from '../../rig/tendril-process.ts';
import { CHECKOUT, STEP_LIMIT_MS, startShell } from '../../rig/tutorial-shell.ts';
import { until } from '../../rig/until.ts';

const PAGE = readFileSync(join(CHECKOUT, 'docs/tutorials/getting-started.md'), 'utf8');
const README = readFileSync(join(CHECKOUT, 'README.md'), 'utf8');

const SET_UP = `
top=$(mktemp -d); chmod 755 "$top"; export PATH="$PWD/bin:$PATH"
mount -t tmpfs tmpfs /run
ip link add lan up type bridge
host=10
for name in first second site laptop; do
  mkdir "$top/$name"; ln -s "$PWD/examples" "$top/$name/"
  ip netns add $name
  ip link add $name up master lan type veth peer eth0 netns $name
  ip -n $name address add 192.168.1.$((host++))/24 dev eth0
  ip -n $name link set eth0 up; ip -n $name link set lo up
done
echo '192.168.1.10 edge.example.org hq.example.com' | cat /etc/hosts - >"$top/hosts"
mount --bind "$top/hosts" /etc/hosts
on() {
  env -C "$top/$1" HOME="$top/$1" TENDRIL_DATA_DIR="$top/$1/data" \\
    nsenter --net=/run/netns/$1 unshare --uts bash -c "hostname $1; $2"
}`;

test('the commands of the tutorial work in their order', { timeout: 600_000 }, async () => {
  await ensureBuilt();
  const shell = startShell();
  await shell(SET_UP);
  const commands = [...(PAGE.match(/^tendril [^#\n]*/gm) ?? [])];
  let token = '';
  const next = () =>
    must(commands.shift(), 'a command').replace('tdl1.…', token).replace('NAME', 'second');
  const run = (machine: string, command = next()) => shell(`on ${machine} '${command}'`);
  const start = (machine: string) =>
    run(machine, `(umask 077; echo ${token} >token); ${next()} >&2 & echo $! >pid`);
  const createToken = async (machine: string) => {
    token = must(/tdl1\.\S+/.exec(await run(machine))?.[0], 'a token');
  };
  const untilShown = (pattern: RegExp, command: string, machine = 'first') =>
    until(
      `${command} shows ${pattern}`,
      async () => pattern.test(await run(machine, `${command} || true`)),
      STEP_LIMIT_MS,
    );

  await start('first');
  await untilShown(/first +ready/, 'tendril get nodes');
  await run('first');
  await run('first');
  expect(await run('first')).toContain('RUNNING');

  await createToken('first');
  await start('second');
  await untilShown(/second +ready/, 'tendril get nodes');
  await run('first');
  await untilShown(/RUNNING.*second|second.*RUNNING/, 'tendril get instances');

  await createToken('first');
  await start('site');
  await untilShown(/garching\/garching +ready/, 'tendril get nodes');
  await untilShown(/garching +ready/, 'tendril get nodes', 'site');
  await createToken('site');
  await createToken('first');

  await run('first', 'kill $(cat pid); tail --pid $(cat pid) -f /dev/null');
  await start('first');
  await untilShown(/second +ready/, 'tendril get nodes');
  await createToken('first');
  expect(await run('laptop')).toContain('first');

  await run('first');
  expect(next()).toContain('get nodes -w');
  await untilShown(/^(?!.*second).*RUNNING/s, 'tendril get instances');
  await run('first');
  expect(await run('first', 'tendril get nodes')).not.toContain('second');
  expect(commands).toEqual([]);
});

/** readme-shops.test.ts runs the README's own Compose file, which needs images. */
const SHOPS = `
apiVersion: tendril/v1
kind: Secret
metadata: { name: tls }
spec:
  data: { certificate: "$(sed -z 's/\\n/\\\\n/g' cert.pem)", key: "$(sed -z 's/\\n/\\\\n/g' key.pem)" }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: till }
spec:
  runtime: process
  command: [busybox, httpd, -f, -p, "8080", -h, /etc]
  replicas: per-site
  ports: [{ name: http, hostPort: 8080 }]
  publish:
    - { port: 9000, at: per-site }
    - { host: till.example.com, path: /, certificate: tls, at: per-site }`;

test("the README's commands open two shops, and --listen closes the ports of one", {
  timeout: 600_000,
}, async () => {
  await ensureBuilt();
  const shell = startShell();
  await shell(`${SET_UP}
cd "$top/first"
openssl req -x509 -newkey ed25519 -nodes -subj /CN=till -keyout key.pem -out cert.pem \\
  -addext subjectAltName=DNS:till.example.com
cat >shops.yaml <<END${SHOPS}
END`);
  const run = (machine: string, command: string) => shell(`on ${machine} '${command}'`);
  const commands = README.match(/^tendril [^#\n]*/gm) ?? [];
  const [startRoot = '', createToken = '', startSite = '', apply = '', ...others] = commands;
  expect(others).toEqual([]);
  const loopback = '--listen 127.0.0.1:7443';
  const untilShown = (pattern: RegExp, machine: string, command: string) =>
    until(
      `${command} shows ${pattern}`,
      async () => pattern.test(await run(machine, `${command} || true`)),
      STEP_LIMIT_MS,
    );

  await run('first', `${startRoot} >&2 &`);
  await untilShown(/first/, 'first', 'tendril get replicas');
  for (const [machine, name, flags] of [
    ['site', 'ulm', ''],
    ['second', 'graz', loopback],
  ] as const) {
    const output = await run('first', createToken.replace('ulm', name));
    const token = must(/tdl1\.\S+/.exec(output)?.[0], 'a token');
    await run(machine, `(umask 077; echo ${token} >token)`);
    await run(machine, `${startSite.replace('ulm', name)} ${flags} >&2 &`);
    await untilShown(new RegExp(`${name}/${name} +ready`), 'first', 'tendril get nodes');
  }
  await run('first', apply.replace('compose.yaml --per-site', 'shops.yaml'));

  const listOpenPorts = async (machine: string) => {
    for (const port of [80, 443, 8080, 9000])
      await untilShown(new RegExp(`:${port} `), machine, 'ss -Hltn');
    const sockets = (await run(machine, 'ss -Hltun')).trim().split('\n');
    return sockets
      .map((line) => line.split(/\s+/))
      .filter(([, , , , address = '']) => !/^(127\.|\[::1\])/.test(address))
      .map(([protocol, , , , address = '']) => `${protocol} ${address.split(':').at(-1)}`)
      .sort();
  };
  expect(await listOpenPorts('site')).toEqual(
    ['tcp 80', 'tcp 443', 'tcp 7443', 'tcp 8080', 'tcp 9000', 'udp 7442'].sort(),
  );
  // The till's own port stays open to the shop's LAN.
  expect(await listOpenPorts('second')).toEqual(['tcp 8080']);
  expect(await run('laptop', 'busybox wget -qO- http://192.168.1.11:8080/passwd')).toContain(
    'root',
  );
});
