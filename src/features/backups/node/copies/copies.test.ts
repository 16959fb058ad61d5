/** A tree of routers and folder stores in one process: root, the region south, and two sites. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../../../adapters/system-clock/clock.ts';
import { must } from '../../../../core/base/assert.ts';
import { ClockHistory } from '../../../../core/base/clock-history.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { ChildCopyAccess } from '../../core/copies/child-access.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import {
  type CopyCall,
  type CopyReply,
  copyReplySchema,
  copyRequestSchema,
  expectReply,
} from '../../core/copies/messages.ts';
import { STORE_DEFAULTS } from '../../core/copies/schema.ts';
import type { SnapshotCopy, VolumeSnapshot } from '../../core/snapshot.ts';
import { createArchives } from './archives.ts';
import { CopyRouter } from './copy-router.ts';
import { CopyStore } from './copy-store.ts';
import { collect, hashOf } from './files.ts';
import { FolderStorage } from './folder-storage.ts';
import { decodeFrame, encodeFrame, type SendCopyCall } from './frames.ts';
import { createNodeCopies } from './node-copies.ts';

const DAY_MS = 86_400_000;
const PACK_BYTES = 100_000;
const [application, repository] = ['shop.2', '0123456789abcdef'];
const STORED = `root/south.ulm/${application}/${repository}`;
const { signal } = new AbortController();
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'ok',
    (error) => error.code ?? error,
  );

class StoreTree {
  directory = '';
  passedMs = 0;
  stepMs = 0;
  spareBytes = Infinity;
  settings = { ...STORE_DEFAULTS };
  /** The data that may still cross the uplink of ulm, and the data that has crossed it. */
  linkBytes = Infinity;
  carriedBytes = 0;
  openStorage = (folder: string) => new FolderStorage(folder);
  tamper = (call: CopyCall) => call;
  forgePeerReply: ((call: CopyCall) => CopyReply) | null = null;
  readonly clock = {
    ...systemClock,
    elapsedMs: () => Date.now() + this.passedMs,
    nowMs: () => Date.now() + this.passedMs + this.stepMs,
  };
  /** Clearing it restarts the stores. */
  readonly stores = new Map<string, CopyStore>();
  readonly root = this.#orchestrator('root', null, []);
  readonly south = this.#orchestrator('south', this.root.from('south'), []);
  readonly bonn = this.#orchestrator('bonn', this.south.from('bonn'), ['box']);
  readonly ulm = this.#orchestrator('ulm', (call) => this.#crossUplink(call), ['box', 'spare']);
  readonly box = this.copiesOf(this.ulm.from('box'));

  copiesOf(send: SendCopyCall) {
    return createNodeCopies({ clock: this.clock, send });
  }

  storeOf(name: string): CopyStore {
    const components = {
      clock: this.clock,
      history: new ClockHistory(),
      storage: this.openStorage(at(name)),
      settings: () => this.settings,
      spareBytes: () => this.spareBytes,
      quotaHolderOf: (site: string) => site.split('/', 2).join('/'),
      assertInCharge: () => undefined,
      onSweepFailed: (error: unknown) => expect.unreachable(String(error)),
    };
    const store = this.stores.get(name) ?? new CopyStore(components, at(name));
    this.stores.set(name, store);
    return store;
  }

  async #crossUplink(call: CopyCall): Promise<CopyReply> {
    if (this.linkBytes <= 0) throw new CodedError('unreachable');
    const reply = await this.south.from('ulm')(this.tamper(call), signal);
    const bytes = (call.data?.length ?? 0) + (reply.data?.length ?? 0);
    this.linkBytes -= bytes;
    this.carriedBytes += bytes;
    return reply;
  }

  #orchestrator(name: string, parent: SendCopyCall | null, nodes: readonly string[]) {
    const access = new ChildCopyAccess(
      (node, its) => its === (node === 'box' ? application : 'blog'),
    );
    const router = new CopyRouter({
      stores: () => [{ name: 'folder', send: (call) => this.storeOf(name).handle(call) }],
      hasDeclaredStore: () => false,
      parent: () => parent,
      nodes: () => nodes,
      isOnline: () => true,
      callPeer: (node) => async (call) =>
        this.forgePeerReply?.(call) ?? this.storeOf(`${name}-${node}`).handle(call),
      keyOf: (site) => hashOf(`${name} ${site}`),
    });
    const from =
      (child: string): SendCopyCall =>
      async (sent) => {
        const peer = { name: child, kind: nodes.includes(child) ? 'node' : 'cluster' } as const;
        const call = access.admit(
          peer,
          decodeFrame(copyRequestSchema, encodeFrame(sent)),
          this.passedMs,
        );
        return decodeFrame(copyReplySchema, encodeFrame(await router.route(call, signal, child)));
      };
    const send: SendCopyCall = (call) => router.route(call, signal);
    const list = async (its: string) =>
      expectReply(
        'list',
        await send({ type: 'list', site: '', scope: '', application: its }, signal),
      );
    return {
      access,
      router,
      from,
      list,
      archives: createArchives({ clock: this.clock, send }, signal),
    };
  }
}

let tree: StoreTree;
const at = (...path: string[]): string => join(tree.directory, ...path);
const local = (folder = 'repo') => ({ directory: at(folder), signal });
const upload = (copy: SnapshotCopy) => tree.box.upload('store', copy, local());
const check = ({ snapshot }: SnapshotCopy) =>
  tree.box.check('store', application, snapshot.id, signal);
const storedOrders = async () => (await tree.root.list('shop')).items.map(({ order }) => order);
const packOf = ({ files }: SnapshotCopy) => must(files[1], 'a pack').path;
const forget = ({ snapshot }: SnapshotCopy, audit = async () => {}, site?: string) =>
  tree.root.router.forget(
    { application: 'shop', id: snapshot.id.slice(0, 8), site },
    audit,
    signal,
  );

beforeEach(async () => {
  tree = new StoreTree();
  tree.directory = await mkdtemp(join(tmpdir(), 'tendril-copies-'));
});
afterEach(() => rm(tree.directory, { recursive: true }));

async function takeSnapshot(
  order: number,
  fields: Partial<VolumeSnapshot> = {},
): Promise<SnapshotCopy> {
  const [pack, file] = [randomBytes(PACK_BYTES), randomBytes(100)];
  const id = hashOf(file);
  const contents = {
    config: Buffer.from('config'),
    [`data/${hashOf(pack).slice(0, 2)}/${hashOf(pack)}`]: pack,
    [`snapshots/${id}`]: file,
  };
  for (const [path, bytes] of Object.entries(contents)) {
    await mkdir(dirname(at('repo', path)), { recursive: true });
    await writeFile(at('repo', path), bytes);
  }
  const times = { createdAtMs: order, order, trigger: 'schedule', keep: 2 } as const;
  const folders = { volumes: [], hostFolders: [], sizeBytes: 0 };
  return {
    snapshot: { id, repository, application, node: 'box', ...times, ...folders, ...fields },
    password: hashOf('password'),
    files: Object.entries(contents).map(([path, { length }]) => ({ path, bytes: length })),
  };
}

async function store(order: number, fields: Partial<VolumeSnapshot> = {}): Promise<SnapshotCopy> {
  const copy = await takeSnapshot(order, fields);
  await upload(copy);
  return copy;
}

async function restore(copy: SnapshotCopy, copies = tree.box) {
  const opened = await copies.open(application, copy.snapshot.id, signal);
  await opened.download(local('restored'));
  expect(opened.password).toBe(copy.password);
  expect(hashOf(await readFile(at('restored', packOf(copy))))).toBe(packOf(copy).slice(-64));
  return opened;
}

async function flipBit(path: string): Promise<void> {
  const bytes = await readFile(path);
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 4) ^ 1, bytes.length - 4);
  await writeFile(path, bytes);
}

test('a node lists the copies of its site, to continue their order', async () => {
  await store(7);
  expect(await tree.box.list(application, signal)).toMatchObject({
    items: [{ order: 7 }],
    problems: [],
  });
});

test('each level lists a copy under its own names, from the storage alone', async () => {
  const copy = await store(1);
  tree.stores.clear();
  expect((await tree.root.list('shop')).items).toEqual([
    { ...copy.snapshot, site: 'south/ulm', locations: ['store'], storedAtMs: expect.any(Number) },
  ]);
  expect((await tree.south.list('shop.1')).items).toMatchObject([{ site: 'ulm' }]);
  expect((await tree.ulm.list('shop.2')).items).toMatchObject([{ site: '' }]);
  expect((await tree.ulm.list('shop')).items).toEqual([]);
  expect((await restore(copy)).isForeign).toBe(false);
});

test('backups/record-comes-last: interrupted transfers continue within a file', async () => {
  const copy = await takeSnapshot(1);
  for (const transfer of [upload, restore]) {
    [tree.linkBytes, tree.carriedBytes] = [PACK_BYTES / 3, 0];
    expect(await codeOf(transfer(copy))).toBe('unreachable');
    expect(await storedOrders()).toEqual(transfer === upload ? [] : [1]);
    tree.linkBytes = Infinity;
    tree.stores.clear();
    await transfer(copy);
    expect(tree.carriedBytes).toBeLessThan(PACK_BYTES + 2_000);
  }
});

test('a flipped bit on the node or on the way is never stored', async () => {
  const copy = await takeSnapshot(1);
  tree.tamper = (call) =>
    call.type === 'write' && call.file.path === packOf(copy)
      ? { ...call, data: call.data?.map((byte) => byte ^ 1) }
      : call;
  expect(await codeOf(upload(copy))).toBe('unavailable');
  await flipBit(at('repo', packOf(copy)));
  expect(await codeOf(upload(copy))).toBe('snapshot_damaged');
  expect(existsSync(at(STORED, packOf(copy)))).toBe(false);
});

test.each([
  ['a flipped bit in a pack', '/data/', flipBit],
  ['a flipped bit in the config', '/config', flipBit],
  ['a flipped bit in the list', '/lists/', flipBit],
  ['a flipped bit in the record', '/_records/', flipBit],
  ['a missing pack', '/data/', rm],
])('%s is reported, and the next upload repairs it', async (_name, part, damage) => {
  const copy = await store(1);
  const files = await new FolderStorage(at('root')).list('');
  await damage(
    at(
      'root',
      must(
        files.find(({ path }) => path.includes(part)),
        part,
      ).path,
    ),
  );
  expect(await codeOf(restore(copy))).toBe('snapshot_damaged');
  expect(await check(copy)).toBe(false);
  tree.stores.clear();
  await upload(copy);
  expect(await check(copy)).toBe(true);
  await restore(copy);
});

test('a full disk or quota refuses new copies, and keeps the others', async () => {
  const [first, second] = [await store(1), await takeSnapshot(2)];
  tree.spareBytes = PACK_BYTES / 2;
  await expect(upload(second)).rejects.toThrow('The backup store is full: its disk');
  tree.spareBytes = Infinity;
  tree.settings.siteQuota = 2 * PACK_BYTES;
  await expect(upload(second)).rejects.toThrow('south/ulm would exceed its quota');
  tree.tamper = (call) => ({ ...call, site: 'invented' });
  await expect(upload(second)).rejects.toThrow('south/ulm would exceed its quota');
  tree.tamper = (call) => call;
  await restore(first);
  await forget(first);
  await upload(second);
});

test('backups/own-copies-only: another site needs a grant, which covers one snapshot for a day', async () => {
  const [copy, later] = [await store(1), await store(2)];
  const { id } = copy.snapshot;
  const read = {
    type: 'read',
    application,
    id,
    source: '../folder',
    origin: 'south/ulm',
    path: 'config',
    offset: 0,
    bytes: 6,
    site: '',
  } as const;
  const asBonn = (call: CopyCall) => codeOf(tree.south.from('bonn')(call, signal));
  tree.root.access.grant({ child: 'south', application: 'shop', id, allowsOtherSite: true }, 0);
  for (const site of ['', 'ulm', 'south/ulm'])
    for (const scope of [undefined, '', site])
      expect(await asBonn({ ...read, site, scope })).toBe('not_found');
  expect(await asBonn({ ...read, site: '../ulm' })).toBe('invalid_request');
  expect((await tree.bonn.list(application)).items).toEqual([]);
  const other = tree.copiesOf(tree.bonn.from('box'));
  const grant = { child: 'bonn', application: 'shop.1', id };
  tree.south.access.grant({ ...grant, allowsOtherSite: false }, 0);
  expect(await asBonn(read)).toBe('not_found');
  tree.south.access.grant({ ...grant, allowsOtherSite: true }, 0);
  expect((await restore(copy, other)).isForeign).toBe(true);
  expect(await asBonn(read)).toBe('ok');
  expect(await asBonn({ ...read, path: packOf(later) })).toBe('not_found');
  expect(await codeOf(restore(later, other))).toBe('not_found');
  tree.passedMs = copyLimits.copyGrantMs;
  expect(await asBonn(read)).toBe('not_found');
});

test('backups/own-copies-only: a grant lets another node read, but not write', async () => {
  const copy = await store(1);
  const spare = tree.copiesOf(tree.ulm.from('spare'));
  expect(await codeOf(restore(copy, spare))).toBe('not_found');
  tree.ulm.access.grant(
    { child: 'spare', application, id: copy.snapshot.id, allowsOtherSite: false },
    0,
  );
  await restore(copy, spare);
  expect(await codeOf(spare.upload('store', copy, local()))).toBe('forbidden');
});

test('backups/add-only: a stolen site changes no file, record or password', async () => {
  const copy = await store(1);
  const sealed = await readFile(at(STORED, 'password.enc'), 'utf8');
  const asUlm = (call: CopyCall) => codeOf(tree.south.from('ulm')(call, signal));
  const data = Buffer.from('forged');
  const write = (path: string, sha256 = hashOf(data)) =>
    asUlm({
      type: 'write',
      to: 'store',
      site: '',
      application,
      repository,
      file: { path, bytes: 6, sha256 },
      offset: 0,
      data,
    });
  for (const path of ['password.enc', '../config', packOf(copy)])
    expect(await write(path)).toBe('invalid_request');
  await write('config');
  await write(packOf(copy), packOf(copy).slice(-64));
  expect(
    await asUlm({ type: 'forget', site: '', application, id: copy.snapshot.id, isDryRun: false }),
  ).toBe('forbidden');
  for (const one of [copy, await takeSnapshot(2)])
    await upload({ ...one, password: hashOf('other') });
  const third = await takeSnapshot(3);
  await writeFile(at('repo/config'), data);
  expect(await codeOf(upload(third))).toBe('conflict');
  expect(await readFile(at(STORED, 'password.enc'), 'utf8')).toBe(sealed);
  await restore(copy);
});

test('backups/store-decides-retention: a copy stays for `retain` after it was superseded', async () => {
  const oldest = await store(1);
  await store(2, { trigger: 'manual' });
  await store(3, { node: 'spare' });
  await store(4);
  tree.passedMs += 100 * DAY_MS;
  const latest = await store(5, { keep: 1 });
  tree.passedMs += 29 * DAY_MS;
  tree.stepMs += 50 * DAY_MS;
  await upload(latest);
  expect(await storedOrders()).toEqual([1, 2, 3, 4, 5]);
  tree.passedMs += 2 * DAY_MS;
  await upload(latest);
  expect(await storedOrders()).toEqual([2, 3, 4, 5]);
  expect(existsSync(at(STORED, packOf(oldest)))).toBe(false);
  expect(await check(latest)).toBe(true);
});

test('packs that were sent ahead survive a sweep, and are not sent again', async () => {
  await store(1);
  const copy = await takeSnapshot(2);
  await tree.box.sendAhead({ application, repository, files: copy.files.slice(1, 2) }, local());
  tree.stores.clear();
  tree.carriedBytes = 0;
  await upload(copy);
  expect(tree.carriedBytes).toBeLessThan(PACK_BYTES / 10);
  await restore(copy);
});

test('a sweep spares the files of an upload until it is abandoned', async () => {
  const [first, kept, pending] = [await store(1), await store(2), await takeSnapshot(3)];
  tree.linkBytes = PACK_BYTES / 3;
  await codeOf(upload({ ...pending, files: [...pending.files, ...first.files.slice(1)] }));
  tree.linkBytes = Infinity;
  await forget(first);
  expect(existsSync(at(STORED, packOf(first)))).toBe(true);
  tree.passedMs += copyLimits.abandonedUploadMs + DAY_MS;
  await upload(kept);
  expect(existsSync(at(STORED, packOf(first)))).toBe(false);
  expect(await new FolderStorage(at('root')).list('.incoming')).toEqual([]);
});

test('the files of a damaged record stay until an audited `forget`', async () => {
  const [first, second] = [await store(1), await store(2)];
  await flipBit(at(STORED, `../_records/${first.snapshot.id}.json`));
  tree.passedMs += 50 * DAY_MS;
  await upload(second);
  expect(await codeOf(forget(first, () => Promise.reject(new CodedError('no_quorum'))))).toBe(
    'no_quorum',
  );
  expect((await tree.root.list('shop')).problems).toEqual([expect.stringContaining('is damaged')]);
  expect(existsSync(at(STORED, packOf(first)))).toBe(true);
  await forget(first);
  expect(existsSync(at(STORED, packOf(first)))).toBe(false);
});

test("forgetting a thief's copy keeps another site's copy with the same id", async () => {
  const copy = await store(1);
  await cp(at(STORED, '../..'), at('root/munich'), { recursive: true });
  await expect(forget(copy)).rejects.toThrow(/several sites .* munich, south\/ulm/);
  await forget(copy, undefined, 'south/ulm');
  const hasRecord = (site: string) =>
    existsSync(at('root', site, application, `_records/${copy.snapshot.id}.json`));
  expect(['munich', 'south.ulm'].filter(hasRecord)).toEqual(['munich']);
});

test('a peer works offline, and the store supplies what the peer has lost', async () => {
  const copy = await store(1);
  tree.linkBytes = 0;
  await tree.box.upload('peer', copy, local());
  await restore(copy);
  await flipBit(at('restored', packOf(copy)));
  await flipBit(at('ulm-spare/_self', application, repository, packOf(copy)));
  expect(await codeOf(restore(copy))).toBe('unreachable');
  tree.linkBytes = Infinity;
  await restore(copy);
  expect((await tree.ulm.list(application)).items).toMatchObject([
    { locations: ['peer', 'store'] },
  ]);
});

test('a peer cannot have a password decrypted by relabelling a copy as its own', async () => {
  const copy = await takeSnapshot(1);
  await tree.box.upload('peer', copy, local());
  const open: CopyCall = { type: 'open', site: '', application, id: copy.snapshot.id, skip: [] };
  const held = expectReply('open', await tree.storeOf('ulm-spare').handle(open));
  const ask = () => codeOf(tree.ulm.from('spare')({ ...open, application: 'blog' }, signal));
  tree.forgePeerReply = () => held;
  expect(await ask()).toBe('snapshot_damaged');
  held.copy.snapshot = { ...copy.snapshot, application: 'blog' };
  expect(await ask()).toBe('wrong_backup_key');
});

test('a peer cannot make a node distrust its own repository', async () => {
  tree.forgePeerReply = () => {
    throw new CodedError('snapshot_damaged');
  };
  expect(await codeOf(tree.box.upload('peer', await takeSnapshot(1), local()))).toBe(
    'backup_store_refused',
  );
});

test('a storage that forbids overwriting accepts copies', async () => {
  tree.openStorage = (folder) =>
    new (class extends FolderStorage {
      override async write(...[key, contents]: Parameters<FolderStorage['write']>) {
        if (existsSync(join(folder, key))) throw new CodedError('backup_store_refused');
        await super.write(key, contents);
      }
    })(folder);
  await store(1);
  await restore(await store(2));
});

test('archives of orchestrators follow the same rules', async () => {
  const put = async (name: string, text: string) => {
    await writeFile(at('archive'), text);
    await tree.ulm.archives.put(name, at('archive'), 1, signal);
  };
  const read = async (name: string) =>
    String(await collect(await tree.root.archives.read('south/ulm', name), 100));
  await put('monday', 'first');
  await put('tuesday', 'second');
  expect(await codeOf(put('monday', 'other'))).toBe('conflict');
  expect(await read('monday')).toBe('first');
  expect(await tree.bonn.archives.list('')).toEqual({ items: [], problems: [] });
  expect(
    await codeOf(
      tree.ulm.from('box')({ type: 'list', site: '', application: '_archives' }, signal),
    ),
  ).toBe('not_found');
  tree.passedMs += 31 * DAY_MS;
  await put('may', 'third');
  expect((await tree.south.archives.list('ulm')).items).toMatchObject([
    { name: 'tuesday', bytes: 6 },
    { name: 'may' },
  ]);
  await flipBit(at('root/south.ulm/_archives/may/archive'));
  expect(await codeOf(read('may'))).toBe('snapshot_damaged');
});

test('a site cannot pile up work by abandoning its requests', async () => {
  const store = tree.storeOf('root');
  const data = Buffer.from('x');
  const file = { path: 'archive', sha256: hashOf(data), bytes: 1 };
  const write = (site: string, until: AbortSignal) =>
    codeOf(
      store.handleUntilAborted(
        { type: 'write', site, to: 'store', application, repository, file, offset: 0, data },
        until,
      ),
    );
  for (let count = 0; count < copyLimits.abandonedCopyRequests; count++) {
    const caller = new AbortController();
    void write('south/ulm', caller.signal);
    caller.abort();
  }
  const outcomes = await Promise.all([
    write('south/ulm/invented', signal),
    write('south/bonn', signal),
  ]);
  expect(outcomes).toEqual(['unreachable', 'ok']);
  expect(await codeOf(readFile(at(`${STORED}/archive`)))).toBe('ENOENT');
  expect(await write('south/ulm', signal)).toBe('ok');
});
