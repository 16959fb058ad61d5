/**
 * The rules for every path that a user can put into a spec or a folder artifact (ADR 0020).
 *
 *  - paths/no-traversal: No path contains a control character or a `..` part.
 *  - paths/no-engine-syntax: No path that goes to a container engine contains a character that the
 *    engine would parse.
 *  - paths/recheck-as-root: Code that uses a path as root takes a `SafePath`, which only
 *    `requirePath` returns. Specs hold plain strings, because a stored spec or an assignment may
 *    predate these rules.
 */
import * as z from 'zod/mini';
import { boundedString } from '../../base/length-checks.ts';
import { forManifests } from '../compatibility.ts';
import { CodedError } from '../errors.ts';

/**
 * Matches the characters that no path may contain. Lone surrogates are included, because they
 * change when a path is encoded as UTF-8.
 */
const CONTROL_CHARACTER = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u;

/**
 * Characters that are forbidden in a mount's paths, because Podman joins the fields of a mount into
 * one line of CSV and then parses it.
 */
const MOUNT_SYNTAX = [',', '"'];
/**
 * Mount points must not contain colons either, because Podman uses them to separate the fields of a
 * tmpfs or a device.
 */
const MOUNT_POINT_SYNTAX = [...MOUNT_SYNTAX, ':'];

/** Each rule returns the problem with a path, or null. */
const RULES = {
  /** A file or folder of an instance: relative for a process, absolute in a container. */
  file: (path) => (path === '' ? 'a non-empty path' : null),
  /** A file or folder below the working folder of a process. */
  relative: (path) =>
    path.startsWith('/') ? 'a path relative to the working directory of the process' : null,
  /** A file in a folder artifact. Only one spelling is valid, so that no two entries collide. */
  entry: (path) =>
    path !== '' && partsOf(path).join('/') === path
      ? null
      : 'a relative path without empty or "." segments',
  /** The path of a mount, a tmpfs or a device inside a container. */
  mountPoint: (path) => {
    if (!path.startsWith('/')) return 'an absolute path in the container';
    return partsOf(path).length === 0
      ? 'a path below /, such as /data'
      : findSyntax(path, MOUNT_POINT_SYNTAX);
  },
  /** A file or folder on the node. Colons are common there, as in `/dev/serial/by-path`. */
  host: (path) =>
    path.startsWith('/') ? findSyntax(path, MOUNT_SYNTAX) : 'an absolute path on the node',
  device: (path) =>
    path.startsWith('/dev/') && partsOf(path).length > 1
      ? findSyntax(path, MOUNT_SYNTAX)
      : 'a device of the node, such as /dev/ttyUSB0',
} satisfies Record<string, (path: string) => string | null>;

export type PathKind = keyof typeof RULES;

declare const checkedAs: unique symbol;
/** A path that has passed the rules for `Kind` in this process. */
export type SafePath<Kind extends PathKind> = string & { readonly [checkedAs]: Kind };

/** Returns what was expected instead of `path`, or null if the path is valid. */
export function findPathProblem(path: string, kind: PathKind): string | null {
  if (CONTROL_CHARACTER.test(path))
    return 'a path without NUL characters, line breaks or other control characters';
  if (path.split('/').includes('..')) return 'a path without ".."';
  return RULES[kind](path);
}

/** Returns the validation message for `path`, or null if the path is valid. */
export function describePathProblem(path: string, kind: PathKind): string | null {
  const expected = findPathProblem(path, kind);
  return expected === null ? null : `expected ${expected}`;
}

/** Throws `invalid_manifest` if the path is not valid. */
export function requirePath<Kind extends PathKind>(path: string, kind: Kind): SafePath<Kind> {
  const problem = findPathProblem(path, kind);
  if (problem === null) return path as SafePath<Kind>;
  throw new CodedError('invalid_manifest', `the path ${JSON.stringify(path)}: expected ${problem}`);
}

/**
 * The schema of a path field. `tolerant` drops the rules, so one bad path in stored state or in a
 * message fails one instance on its node (paths/recheck-as-root), instead of making all the data
 * unreadable.
 */
export function pathSchema(kind: PathKind, maxLength = 4096) {
  return boundedString(maxLength).check(
    forManifests(
      z.superRefine<string>((path, { issues }) => {
        const message = describePathProblem(path, kind);
        if (message !== null) issues.push({ code: 'custom', input: path, message });
      }),
    ),
  );
}

/** Splits a path into its segments: `a` and `b` for `/a/b`, `a//b/` and `./a/b`. */
export function partsOf(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.');
}

/**
 * Normalises a path and makes it absolute, so `/a/b/`, `a//b` and `./a/b` all become `/a/b`. `..`
 * segments are not resolved.
 */
export function toAbsolutePath(path: string): string {
  return `/${partsOf(path).join('/')}`;
}

function findSyntax(path: string, characters: readonly string[]): string | null {
  const found = characters.find((character) => path.includes(character));
  return found ? `a path without '${found}', which container engines treat as syntax` : null;
}

/**
 * The paths in a container that an OCI runtime trusts while it still has all of root's rights. With
 * a link in the place of /dev/null, for example, runc opens a kernel setting as stdout (ADR 0038).
 */
export const KERNEL_FOLDERS = ['/dev', '/proc', '/sys'];
const DEVICES = 'console core fd full null ptmx pts random stderr stdin stdout tty urandom zero';
const RESERVED_TREES = ['/proc', '/sys', ...DEVICES.split(' ').map((name) => `/dev/${name}`)];
/** A `VOLUME` of most images with systemd. */
export const CGROUP_FOLDER = '/sys/fs/cgroup';

export function isInReservedTree(path: string): boolean {
  return RESERVED_TREES.some((tree) => `${path}/`.startsWith(`${tree}/`));
}

/** Whether a mount at this path, which has no links, would replace what the runtime trusts. */
export function isReserved(path: string): boolean {
  return path !== CGROUP_FOLDER && (['/', '/dev'].includes(path) || isInReservedTree(path));
}
