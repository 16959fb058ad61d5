/** Outbound connections and atomic file writes go through `src/io`, and nowhere else. */
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { locationOf, type ParsedFile, shippedFiles, textOf } from './syntax.ts';

const files = shippedFiles().filter(({ path }) => /^src\/(?!io\/)/.test(path));

/** The functions that open a connection, by module. */
const CLIENTS: Readonly<Record<string, readonly string[]>> = {
  'node:http': ['request', 'get', 'globalAgent', 'ClientRequest'],
  'node:https': ['request', 'get', 'globalAgent'],
  'node:net': ['connect', 'createConnection'],
  'node:tls': ['connect'],
};

const RENAMES: Readonly<Record<string, readonly string[]>> = {
  'node:fs': ['rename', 'renameSync', 'promises'],
  'node:fs/promises': ['rename'],
};

/** The files that rename something other than the draft of a single write, and what that is. */
const MOVERS: Readonly<Record<string, string>> = {
  'blob-store.ts': 'resumable uploads, and folders',
  'directory-lock.ts': 'a listening socket',
  'fetch.ts': 'resumable downloads',
  'files.ts': 'moves a file of a backup into place after a resumable transfer',
  'format-2-volumes.ts': 'moves folders with data into a volume',
  'image-volumes.ts': 'folders',
  'kept-backups.ts': 'moves the earlier backups along to their next names',
  'layer-store.ts': 'folders',
  'lease-file.ts': 'synchronously on a tmpfs, before the program gets its response',
  'local-snapshots.ts': 'repositories',
  'migrate-directory.ts': 'swaps folders',
  'next-identity.ts': 'swaps folders',
  'open-database.ts': 'damaged files',
  'restore-backup.ts': 'the entries of a data directory, which may be a mount point',
  'restore.ts': 'gives the folders of a draft their current names',
  'upper-folder.ts': 'moves the files of a container to a new folder',
  'used-volumes.ts': 'sets folders aside',
  'version-folders.ts': 'names the folder of a Node build once it is complete',
  'volume-folders.ts': 'gives an adopted folder its new name',
  'volume-mover.ts': 'the entries of a volume',
  'volume-replacements.ts': 'folders',
};

test('requests use sendRequest, and connections use dial', () => {
  expect(files.filter((file) => importsAny(file, CLIENTS)).map(({ path }) => path)).toEqual([]);
  const agents = { 'node:http': ['Agent'], 'node:https': ['Agent'] };
  const withAgent = files.filter((file) => importsAny(file, agents));
  expect(callsOf(withAgent, /^(Https?)?Agent$/)).toEqual([]);
  expect(callsOf(files, /^(globalThis\.fetch|Socket)$/)).toEqual([]);
  const withoutOwnFetch = files.filter(({ code }) => !/\bfetch( =|[:,]| \})/.test(code));
  expect(callsOf(withoutOwnFetch, /^fetch$/)).toEqual([]);
});

test('inside src/io, only dial and its parts connect', () => {
  const sockets = { 'node:net': ['connect', 'createConnection'], 'node:tls': ['connect'] };
  const connecting = shippedFiles().filter((file) => importsAny(file, sockets));
  const names = connecting.flatMap(({ path }) =>
    path.startsWith('src/io/') ? basename(path) : [],
  );
  expect(names.sort()).toEqual(['connect-tls.ts', 'dial.ts', 'race-addresses.ts']);
});

test('WebSockets and HTTP/2 sessions never open a connection of their own', () => {
  const lacksConnection = (call: string) => !/\b(agent|createConnection)[,:]/.test(call);
  expect(callsOf(files, /^WebSocket$/, lacksConnection)).toEqual([]);
  const withHttp2 = files.filter((file) => importsAny(file, { 'node:http2': ['connect'] }));
  expect(callsOf(withHttp2, /^connect$/, lacksConnection)).toEqual([]);
});

test('DER is parsed with parseDerCertificate (tls/check-proven-certificate)', () => {
  const mayBeDer = (call: string) => !/pem\b/i.test(call);
  expect(callsOf(files, /^X509Certificate$/, mayBeDer)).toEqual([]);
});

test("a peer's certificate comes from peerCertificateOf, which does not leak", () => {
  expect(callsOf(files, /getPeerX509Certificate$/)).toEqual([]);
});

test("only src/io/internals uses Node's internals", () => {
  const internals = /\._(handle|releaseControl|undestroy)\b|\bsetFlagsFromString\b|\.parser\?/;
  const users = shippedFiles().filter(({ code }) => internals.test(code));
  const outside = users.filter(({ path }) => /^src\/(?!io\/internals\/)/.test(path));
  expect(outside.map(({ path }) => path)).toEqual([]);
});

test('files are replaced with replaceFile', () => {
  const renaming = files.filter((file) => importsAny(file, RENAMES));
  expect(renaming.map(({ path }) => basename(path)).sort()).toEqual(Object.keys(MOVERS));
});

/** An import of the whole module counts too. */
function importsAny({ nodes }: ParsedFile, names: typeof CLIENTS): boolean {
  return nodes.some((node) => {
    if (node.type === 'ImportExpression')
      return node.source.type === 'Literal' && Object.hasOwn(names, String(node.source.value));
    if (node.type !== 'ImportDeclaration' || node.importKind === 'type') return false;
    const banned = names[node.source.value];
    return node.specifiers.some((specifier) =>
      specifier.type === 'ImportSpecifier' && specifier.imported.type === 'Identifier'
        ? banned?.includes(specifier.imported.name)
        : banned !== undefined,
    );
  });
}

/** The locations of calls and `new` expressions with this callee, whose text `isWrong`. */
function callsOf(
  among: readonly ParsedFile[],
  callee: RegExp,
  isWrong: (call: string) => boolean = () => true,
): readonly string[] {
  return among.flatMap((file) =>
    file.nodes
      .filter(
        (node) =>
          (node.type === 'CallExpression' || node.type === 'NewExpression') &&
          callee.test(textOf(file, node.callee)) &&
          isWrong(textOf(file, node)),
      )
      .map((node) => locationOf(file, node)),
  );
}
