/** The command that `tendril token create` prints, with real curl, sh and systemd (ADR 0015). */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { buildPackage } from '../../rig/packages.ts';
import { bootDebian } from '../../rig/systemd-container.ts';
import { until } from '../../rig/until.ts';

const folder = await mkdtemp(join(tmpdir(), 'tendril-install-'));
afterAll(() => rm(folder, { recursive: true, force: true }), 120_000);

const TENDRIL = '/opt/package/tendril';
const PORTS = { root: 7001, follower: 7002, impostor: 7003, flaky: 7004, dying: 7005 };

/** An impostor that serves /served, and two links that drop each connection after 10 MB. */
const SERVERS = `const fs = require('fs'), net = require('net');
const tls = { key: fs.readFileSync('/key.pem'), cert: fs.readFileSync('/cert.pem') };
require('https').createServer(tls, (request, response) => {
  fs.appendFileSync('/requests', request.url + ' ' + request.headers.authorization + '\\n');
  response.end(fs.readFileSync('/served'));
}).listen(${PORTS.impostor});
for (const port of [${PORTS.flaky}, ${PORTS.dying}]) {
  const server = net.createServer((client) => {
    const upstream = net.connect(${PORTS.follower}, '127.0.0.1');
    require('stream').pipeline(client, upstream, client, () => {});
    upstream.on('data', () => {
      if (upstream.bytesRead < 1e7) return;
      client.destroy();
      if (port === ${PORTS.dying}) server.close();
    });
  }).listen(port);
}`;

/** The orchestrator runs from /opt in the same container, which therefore needs no network. */
async function startMachine() {
  const root = join(folder, 'debian');
  const shell = await bootDebian(root, ['ca-certificates', 'curl', 'libatomic1', 'sudo']);
  await rename(await buildPackage('tarball', folder), join(root, 'tendril.tgz'));
  await writeFile(join(root, 'servers.cjs'), SERVERS);
  // The system trusts the impostor's certificate, as it would one from a public CA.
  await shell(`tar -xzf /tendril.tgz -C /opt
openssl req -x509 -newkey rsa:2048 -nodes -keyout /key.pem -out /cert.pem -subj /CN=impostor -addext subjectAltName=IP:127.0.0.1
cp /cert.pem /etc/ssl/certs/$(openssl x509 -hash -noout -in /cert.pem).0
useradd pi; echo 'pi ALL=NOPASSWD: ALL' >/etc/sudoers.d/pi
systemd-run /opt/package/node/bin/node /servers.cjs`);
  const up = async (name: 'root' | 'follower', flags = '') => {
    const address = `127.0.0.1:${PORTS[name]}`;
    await shell(
      `systemd-run -E HOME=/root ${TENDRIL} up --name ${name} --data-dir /srv/${name} --no-worker --listen ${address} ${flags}`,
    );
    await until(
      `${name} is up`,
      () => shell(`${TENDRIL} --server https://${address} status`),
      90_000,
    );
  };
  await up('root');
  const token = await shell(`${TENDRIL} token create --role learner`);
  await up('follower', `--join https://127.0.0.1:${PORTS.root} --role learner --token ${token}`);
  await shell(`${TENDRIL} package put /tendril.tgz`);
  return shell;
}

test('one command installs and joins a site (install/verify-before-use)', async () => {
  const shell = await startMachine();
  const create = async (flags: string) => {
    const token = await shell(`${TENDRIL} token create ${flags} 2>/printed`);
    expect(token).toMatch(/^tdl1\.\S+$/);
    return { token, line: await shell('tail -n 1 /printed') };
  };
  const { line, token } = await create('--role site --name ulm');
  const via = (name: keyof typeof PORTS) => line.replaceAll(`:${PORTS.root}`, `:${PORTS[name]}`);
  const failureOf = (script: string) => shell(`! { ${script}; } 2>&1`);
  const routes = `https://127.0.0.1:${PORTS.root}/v1/install`;

  await shell(`echo 'touch /executed' >/served`);
  expect(await failureOf(via('impostor'))).toContain('wrong server');
  await shell(`test ! -e /executed; curl -k ${routes}/script >/served`);
  expect(await failureOf(via('impostor'))).toContain('the token was not sent');
  expect(await shell('uniq /requests')).toBe('/v1/install/script undefined');

  const withTool = (name: string, body: string, command = line) =>
    failureOf(
      `d=$(mktemp -d); echo '${body}' >$d/${name}; chmod +x $d/*; PATH=$d:$PATH; ${command}`,
    );
  const other = process.arch === 'x64' ? 'aarch64' : 'x86_64';
  expect(await withTool('uname', 'echo armv7l')).toContain('armv7l is not supported');
  expect(await withTool('uname', `echo ${other}`)).toContain('has no package for linux-');
  expect(await withTool('ldconfig', 'true')).toContain('apt install libatomic1');
  expect(await withTool('cat', 'tr a b <$1')).toContain('the package has the wrong hash');
  expect(await failureOf(`${line} --name 'a b'`)).toContain('needs quoting');
  expect(await failureOf(via('dying'))).toMatch(/download stopped after \d{7,} of \d+ bytes/);
  const expired = await create('--role worker --ttl 1s');
  const withToken = (wrong: string) => failureOf(line.replace(token, wrong));
  expect(await withToken(`${token.slice(0, -5)}AAAAA`)).toContain('does not recognise this token');
  expect(await withToken((await create('--role viewer')).token)).toContain('login token');
  const download = (bearer: string) =>
    shell(
      `curl -k -H 'Authorization: Bearer ${bearer}' ${routes}/packages/${'0'.repeat(64)}?from=0`,
    );
  await until(
    'it expires',
    async () => /token_expired/.test(await download(expired.token)),
    10_000,
  );
  expect(await download(token)).toContain('upload it with tendril package put');
  expect(await shell('find /usr /etc /var/lib -name "*tendril*" -o -name ca.pem')).toBe('');

  // Killed during the download, after unpacking, before the start, and while it waits for the join.
  const kill = 'kill -9 $PPID';
  await withTool('tar', kill);
  expect(await withTool('ln', kill, via('flaky'))).toMatch(/curl: \(\d+\)/);
  for (const tool of ['systemctl', 'sleep']) await withTool(tool, kill);
  await until('it joins', () => shell(`${TENDRIL} --site ulm status`), 60_000);
  expect(await failureOf((await create('--role worker')).line)).toContain('already installed');
  expect(await shell(`runuser -u pi sh 2>&1 <<'END'\n${line}\nEND`)).toContain('has joined');
  expect(await shell('ls -d /usr/lib/tendril*')).toBe('/usr/lib/tendril');
  expect(await shell(`${TENDRIL} get sites`)).toContain('ulm');
  expect(await shell('cat /etc/default/tendril; journalctl')).not.toContain(token);
  expect(await download(token)).toContain('token_used_up');
  expect(await failureOf(line)).toContain('already installed');
  await shell('systemctl is-enabled tendril; systemctl restart tendril');
  await until('it reconnects', () => shell(`${TENDRIL} --site ulm status`), 60_000);

  await shell(`systemctl disable --now tendril
rm -r /usr/lib/tendril /usr/bin/tendril /etc/default/tendril /etc/systemd/system/tendril.service`);
  const worker = await create('--role worker');
  expect(await failureOf(worker.line)).toContain('already installed (/var/lib/tendril/');
  await shell('mv /var/lib/tendril /srv/old');
  expect(await failureOf(`${worker.line} --name ulm`)).toMatch(/ulm.*has not joined yet/s);
  expect(await shell('cat /etc/default/tendril')).not.toContain(worker.token);
  await shell('rm /run/tendril-token'); // as a reboot does
  expect(await shell(`${worker.line} --name till`)).toContain('has joined');
  await until('the worker joins', () => shell(`${TENDRIL} get node till`), 60_000);
}, 1_200_000);
