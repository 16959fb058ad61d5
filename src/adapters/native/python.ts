/** The runtime `python`, which runs a script from the spec with the node's Python 3. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { assert } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { Detection, Runtime } from '../../ports/runtime.ts';
import { nodeMark, nodePath } from './environment.ts';
import type { Launch, Launcher, RunAs } from './launcher.ts';
import { describeFailedRun, findExecutable } from './linux/executable.ts';
import { detectProtection, wordsToBecome } from './linux/isolation.ts';
import { isInstanceId, probeUser, type ServiceUser } from './linux/service-user.ts';
import { writeScript } from './script-file.ts';
import { type NativeComponents, type NativeInit, NativeRuntime } from './supervisor.ts';

/** Scripts need Python 3.8 or later. Debian 10 has 3.7, Ubuntu 20.04 has 3.8. */
const OLDEST_MINOR = 8;
const DETECT_TIMEOUT_MS = 10_000;
const FILE = 'main.py';

export function createPythonRuntime(components: NativeComponents, init: NativeInit): Runtime {
  return new NativeRuntime(new PythonLauncher(nodePath(), init.nodeUid), components, init);
}

/** Detects Python for a node that runs as the current user. */
export async function detectPython(): Promise<Detection> {
  const { kind } = await detectProtection();
  return new PythonLauncher(nodePath(), 'none').detect(kind === 'isolated' ? probeUser() : null);
}

type Python =
  { readonly executable: string; readonly version: string } | { readonly missing: string };

export class PythonLauncher implements Launcher {
  readonly name = 'python';
  executable: string | null = null;
  readonly #path: string;
  readonly #nodeUid: string;
  /**
   * The Python interpreter found for each user id. All generated ids share the entry of the probe
   * user.
   */
  readonly #pythons = new Map<number | undefined, Promise<Python>>();

  constructor(path: string, nodeUid: string) {
    this.#path = path;
    this.#nodeUid = nodeUid;
  }

  async detect(user: ServiceUser | null): Promise<Detection> {
    // Clear the cache, because Python may have been updated or removed.
    this.#pythons.clear();
    const python = await this.#find(user);
    this.executable = 'missing' in python ? null : python.executable;
    return 'missing' in python
      ? { available: false, detail: python.missing }
      : { available: true, detail: python.version };
  }

  async prepare({ spec }: Assignment, runAs: RunAs): Promise<Launch> {
    const { user, folders } = runAs;
    assert(spec.runtime === 'python', `${spec.runtime} at the python runtime`);
    const python = await this.#find(user !== null && isInstanceId(user.uid) ? probeUser() : user);
    if ('missing' in python) throw new CodedError('runtime_missing', python.missing);
    const script = writeScript(FILE, spec.script, runAs);
    // -u: output is not buffered, so nothing is lost when the script is killed.
    return {
      executable: python.executable,
      args: ['-u', script, ...spec.args],
      workingDir: folders.work,
    };
  }

  async #find(user: ServiceUser | null): Promise<Python> {
    const search = this.#pythons.get(user?.uid) ?? findPython(this.#path, this.#nodeUid, user);
    this.#pythons.set(user?.uid, search);
    const python = await search;
    // Do not cache the failure, because Python may be installed later.
    if ('missing' in python) this.#pythons.delete(user?.uid);
    return python;
  }
}

/**
 * Asks python3 for the path of the real interpreter, because python3 may be a version manager's
 * shim, which would slow down every start.
 */
async function findPython(
  path: string,
  nodeUid: string,
  user: ServiceUser | null,
): Promise<Python> {
  try {
    const python3 = findExecutable('python3', path, '/', { user, hostPath: (at) => at });
    const query = 'import sys; print("%d.%d.%d" % sys.version_info[:3]); print(sys.executable)';
    const [program = '', ...words] = [...wordsToBecome(user), python3, '-c', query];
    const { stdout } = await promisify(execFile)(program, words, {
      cwd: '/',
      timeout: DETECT_TIMEOUT_MS,
      // Set the node's marker variable, so that this process is also found when all of the node's
      // processes are killed.
      env: {
        PATH: path,
        HOME: (user === null ? process.env.HOME : user.home) ?? '/',
        ...nodeMark(nodeUid),
      },
    });
    const [version = '', executable = ''] = stdout.split('\n');
    const [major, minor] = version.split('.').map(Number);
    if (major !== 3 || minor === undefined || minor < OLDEST_MINOR)
      return { missing: `Python ${version} is too old; 3.${OLDEST_MINOR} or later is required` };
    return { executable: executable || python3, version: `Python ${version}` };
  } catch (error) {
    if (!(error instanceof CodedError))
      return { missing: `python3 does not run: ${describeFailedRun(error)}` };
    return {
      missing: `python3 is not installed${user === null ? '' : ', or not accessible to services'}`,
    };
  }
}
