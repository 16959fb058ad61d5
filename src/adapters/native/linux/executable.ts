/** Finds the program of a command, and checks that the instance's user may execute it. */
import { accessSync, constants, lstatSync, readlinkSync, type Stats, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { assert } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { nodePath } from '../environment.ts';
import type { Launch, RunAs } from '../launcher.ts';
import type { ServiceUser } from './service-user.ts';

/** The user whose permissions apply, and a mapping from the instance's paths to tendril's. */
export interface FileView {
  /** Null for tendril's user. */
  readonly user: ServiceUser | null;
  hostPath(instancePath: string): string;
}

interface SearchBudget {
  left: number;
}

/** The same limit as the kernel's: path_resolution(7). */
const LINKS_MAX = 40;
/** An instance chooses its PATH and the links in its folder, and a search blocks the event loop. */
const PATH_ENTRIES_MAX = 256;
/** The work of one search, in characters of paths. Each system call counts as `CALL_COST` more. */
const SEARCH_COST_MAX = 256 * 1024;
const CALL_COST = 64;
/** How many characters of a command an error message shows. */
const SHOWN_LENGTH = 80;

/**
 * Resolves `command` (a program and its arguments) to an executable and a working directory, as an
 * instance of the service would see them.
 */
export function findProgram(command: readonly string[], spec: ServiceSpec, runAs: RunAs): Launch {
  const [program, ...args] = command;
  assert(program !== undefined, 'a command without words');
  const folder = spec.runtime === 'process' ? spec.workingDir : undefined;
  const workingDir = resolve(runAs.folders.work, folder ?? '.');
  checkWorkingDir(workingDir, runAs);
  const path = spec.env.PATH ?? nodePath();
  return { executable: findExecutable(program, path, workingDir, runAs), args, workingDir };
}

/**
 * The absolute path of `command`, found as execvp(3) would find it in the instance. Throws a
 * CodedError when the instance could not execute it.
 */
export function findExecutable(
  command: string,
  path: string,
  workingDir: string,
  view: FileView | null = null,
): string {
  const candidates = command.includes('/')
    ? [resolve(workingDir, command)]
    : path.split(':', PATH_ENTRIES_MAX).map((folder) => join(resolve(workingDir, folder), command));
  let refusal = 'not found';
  const budget = { left: SEARCH_COST_MAX };
  for (const candidate of candidates) {
    const found = lookUp(candidate, view, budget);
    if (budget.left < 0) {
      refusal = 'too many folders and links to search';
      break;
    }
    if (found === null) continue;
    if (found !== 'out of reach' && found.isFile() && mayExecute(candidate, found, view))
      return candidate;
    refusal =
      found === 'out of reach'
        ? `is not accessible${byUser(view)}`
        : found.isFile()
          ? `not executable${byUser(view)}`
          : 'not a file';
  }
  const where = command.includes('/') ? '' : ' in the PATH of the node';
  const hint = command.includes(' ') ? '; write a shell command as ["sh", "-c", "..."]' : '';
  const name = command.length <= SHOWN_LENGTH ? command : `${command.slice(0, SHOWN_LENGTH)}...`;
  throw new CodedError('command_not_found', `${name}: ${refusal}${where}${hint}`);
}

/** The last line that a program has written to stderr before `execFile` failed, or how it ended. */
export function describeFailedRun(error: unknown): string {
  const { code, signal, stderr = '' } = error as Readonly<Record<string, unknown>>;
  return String(stderr).trim().split('\n').at(-1) || `failed with ${signal ?? code ?? error}`;
}

function checkWorkingDir(workingDir: string, view: FileView): void {
  const found = lookUp(workingDir, view, { left: SEARCH_COST_MAX });
  const what = `the working directory ${workingDir}`;
  if (found === null || (found !== 'out of reach' && !found.isDirectory()))
    throw new CodedError('command_not_found', `${what} does not exist`);
  if (found === 'out of reach' || !mayExecute(workingDir, found, view))
    throw new CodedError('command_not_found', `${what} is not accessible${byUser(view)}`);
}

/**
 * Returns the " by USER" part of an error message. It omits generated user ids, because they change
 * with every attempt and the failure reason must stay the same.
 */
function byUser(view: FileView | null): string {
  if (!view?.user) return '';
  return view.user.name === null ? " by the instance's own user" : ` by ${view.user.name}`;
}

/**
 * Returns the file's stats, or `out of reach` if the user cannot traverse the path. Returns null if
 * the file is missing, or the path is too long or has a link loop; execvp(3) skips these too.
 */
function lookUp(
  path: string,
  view: FileView | null,
  budget: SearchBudget,
): Stats | 'out of reach' | null {
  try {
    return view?.user ? walk(path, view, view.user, budget) : statSync(path);
  } catch {
    return null;
  }
}

/**
 * Resolves a path as in path_resolution(7), with the permissions of `user`, because tendril itself
 * runs as root and could enter every folder. Throws if the file does not exist.
 */
function walk(
  path: string,
  { hostPath }: FileView,
  user: ServiceUser,
  budget: SearchBudget,
): Stats | 'out of reach' {
  let names = namesOf(path);
  let at = '/';
  let stats = lstatSync(at);
  let isReached = true;
  for (let links = 0; names.length > 0;) {
    if (stats.isDirectory() && !isExecutableBy(stats, user)) isReached = false;
    const [name = '', ...rest] = names;
    const next = join(at, name);
    budget.left -= CALL_COST + next.length + rest.length;
    if (budget.left < 0) throw new Error('the search has used up its budget');
    const found = lstatSync(hostPath(next));
    if (found.isSymbolicLink()) {
      if (++links > LINKS_MAX) throw new Error('too many levels of symbolic links');
      names = [...namesOf(resolve(at, readlinkSync(hostPath(next)))), ...rest];
      at = '/';
      stats = lstatSync(at);
    } else {
      [names, at, stats] = [rest, next, found];
    }
  }
  return isReached ? stats : 'out of reach';
}

function namesOf(path: string): readonly string[] {
  return path.split('/').filter((name) => name !== '');
}

function mayExecute(path: string, stats: Stats, view: FileView | null): boolean {
  if (view?.user) return isExecutableBy(stats, view.user);
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Checks the permission bits of owner, group and others. Access control lists are ignored. */
function isExecutableBy({ mode, uid, gid }: Stats, user: ServiceUser): boolean {
  if (uid === user.uid) return (mode & 0o100) !== 0;
  if (gid === user.gid || user.groups.includes(gid)) return (mode & 0o010) !== 0;
  return (mode & 0o001) !== 0;
}
