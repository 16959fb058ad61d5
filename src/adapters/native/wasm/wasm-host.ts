/**
 * The program that runs WebAssembly modules with WASI preview 1, in the process of an instance.
 *
 * An instance's user cannot read tendril's files, so it gets the source of these functions as a
 * script. The functions may therefore refer only to each other, and this file may import only
 * types.
 *
 *   node host.cjs MODULE once ARGUMENT...   runs the module, and exits with its exit code
 *   node host.cjs MODULE serve SOCKET       runs it once for each `WasmJob` that arrives
 */

/**
 * One run of the module, sent to this process as a line of JSON. The process responds with the exit
 * code as a single byte, unless it exits first.
 */
export interface WasmJob {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The folder that the module sees as `/`. */
  readonly folder: string;
  readonly outputFile: string;
  readonly exitFile: string;
}

interface NodeModules {
  readonly fs: typeof import('node:fs');
  readonly net: typeof import('node:net');
  readonly readline: typeof import('node:readline');
  readonly wasi: typeof import('node:wasi');
}

interface ModuleExit {
  readonly exitCode: number;
  /** A line for the output; empty if the module exited on its own. */
  readonly problem: string;
}

type WasiCalls = Readonly<Record<string, (...values: unknown[]) => unknown>>;

interface ModuleMemory {
  readonly buffer: ArrayBuffer;
}

/** Node has this object, but its types are only part of the browser typings. */
declare const WebAssembly: {
  readonly Module: {
    new (bytes: Uint8Array): object;
    imports(module: object): { readonly module: string; readonly name: string }[];
    exports(module: object): { readonly name: string; readonly kind: string }[];
  };
  readonly Instance: new (module: object, imports: object) => { exports: { memory: ModuleMemory } };
  readonly Memory: new (size: { initial: number }) => object;
};

export function hostScript(): string {
  const functions = [
    main,
    serve,
    createMemoryFreer,
    openToAppend,
    compile,
    runModule,
    instantiate,
    checkPaths,
    staysBelow,
    openLinks,
  ];
  const modules = ['fs', 'net', 'readline', 'wasi'].map(
    (name) => `${name}: require('node:${name}')`,
  );
  return ["'use strict';", ...functions, `${main.name}({ ${modules.join(', ')} });`].join('\n');
}

function main(node: NodeModules): void {
  const [path = '', mode, ...args] = process.argv.slice(2);
  const module = compile(node, path);
  if (mode === 'serve') serve(node, module, args[0] ?? '');
  else {
    const job = { args: [path, ...args], env: process.env, folder: process.cwd() };
    // Open a second descriptor for error messages, because the module can close its standard error.
    const errors = openToAppend(node, '/proc/self/fd/2');
    const { exitCode, problem } = runModule(node, module, job, [0, 1, 2]);
    node.fs.writeSync(errors, problem);
    process.exit(exitCode);
  }
}

/**
 * Runs the module once for each job that arrives on the socket at `path`. If tendril exits, the
 * current job still finishes and writes its exit code to its file.
 */
function serve(node: NodeModules, module: object | string, path: string): void {
  const { fs, net, readline } = node;
  const append = (path: string, text: string) => {
    const file = openToAppend(node, path);
    fs.writeSync(file, text);
    fs.closeSync(file);
  };
  const socket = net.connect(path);
  const end = () => process.exit(0);
  const jobs = readline.createInterface({ input: socket }).on('error', end).on('close', end);
  const freeMemory = createMemoryFreer();
  jobs.on('line', (line) => {
    const job: WasmJob = JSON.parse(line);
    // Write uncaught errors, such as a full disk, to the job's output, because they terminate this
    // process and its own output is discarded.
    process.removeAllListeners('uncaughtExceptionMonitor');
    process.on('uncaughtExceptionMonitor', (error) => append(job.outputFile, `${error}\n`));
    const output = () => openToAppend(node, job.outputFile);
    const files = [fs.openSync('/dev/null', 'r'), output(), output()] as const;
    const { exitCode, problem } = runModule(node, module, job, files);
    if (problem !== '') append(job.outputFile, problem);
    append(job.exitFile, `${exitCode}\n`);
    if (freeMemory()) socket.write(Uint8Array.of(exitCode));
    else end();
  });
}

/**
 * The memory of finished instances would count against the next one's limit. The returned function
 * frees that memory, and returns false if V8 still holds it. The process must then exit.
 */
function createMemoryFreer(): () => boolean {
  const [collectedFromBytes, keptMaxBytes] = [8 * 2 ** 20, 16 * 2 ** 20];
  let cleanBytes: number | null = null;
  return () => {
    const beforeBytes = cleanBytes;
    if (process.memoryUsage.rss() < (beforeBytes ?? 0) + collectedFromBytes) return true;
    // Node 24 frees the memory only in the second collection.
    globalThis.gc?.();
    globalThis.gc?.();
    cleanBytes = process.memoryUsage.rss();
    // The first job has no baseline to compare with, because it also compiles the code, which stays
    // in memory.
    return beforeBytes === null || cleanBytes < beforeBytes + keptMaxBytes;
  };
}

function openToAppend({ fs }: NodeModules, path: string): number {
  return fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_APPEND);
}

/** Returns the module, or why it cannot run. */
function compile({ fs }: NodeModules, path: string): object | string {
  const target = 'build it for WASI preview 1 (wasm32-wasip1)';
  try {
    const bytes = fs.readFileSync(path);
    if (bytes.toString('latin1', 0, 4) !== '\0asm') return `it is not WebAssembly; ${target}`;
    // Byte 6 is the `layer` field of the binary format, which is 1 for a component.
    if (bytes[6] === 1) return `it is a component (WASI preview 2); ${target}`;
    const module = new WebAssembly.Module(bytes);
    const foreign = WebAssembly.Module.imports(module).find(
      (entry) => entry.module !== 'wasi_snapshot_preview1',
    );
    if (foreign)
      return `it imports ${foreign.module}.${foreign.name}, which is not WASI; ${target}`;
    const exported = WebAssembly.Module.exports(module).map(({ kind, name }) => `${kind} ${name}`);
    const missing = ['function _start', 'memory memory'].find((one) => !exported.includes(one));
    return missing ? `it does not export _start and memory; ${target}` : module;
  } catch (error) {
    return String(error);
  }
}

/**
 * Runs the module once. Afterwards, closes its three standard streams and every file that it
 * opened.
 */
function runModule(
  node: NodeModules,
  module: object | string,
  { args, env, folder }: Pick<WasmJob, 'args' | 'env' | 'folder'>,
  [stdin, stdout, stderr]: readonly [number, number, number],
): ModuleExit {
  const preopens = { '/': folder, ...openLinks(node, folder, '') };
  const wasi = new node.wasi.WASI({
    version: 'preview1',
    args: [...args],
    env: { ...env, PWD: '/', ...(env.HOME === folder && { HOME: '/' }) },
    preopens,
    stdin,
    stdout,
    stderr,
    returnOnExit: true,
  });
  const calls = wasi.wasiImport;
  // WASI allocates the lowest free descriptor, so every descriptor is below this count.
  let descriptors = 3 + Object.keys(preopens).length;
  const instance = instantiate(module, {
    ...calls,
    path_open: (...values: unknown[]) => {
      descriptors += 1;
      return calls.path_open(...values);
    },
    // Refuse to create symbolic links, because they could point outside the folder. 58 is WASI's
    // `notsup` error.
    path_symlink: () => 58,
    // Refuse to raise signals, because SIGUSR1 would expose Node's debugger to all users of the
    // machine.
    proc_raise: () => 58,
  });
  let exitCode: number;
  let problem = '';
  // The exit codes follow shells for a file that cannot be executed, and wasmtime for a trap.
  if (typeof instance === 'string') {
    [exitCode, problem] = [126, `${args[0]} cannot run: ${instance}\n`];
    // WASI cannot close files until it has been initialised with a memory.
    wasi.initialize({ exports: { memory: new WebAssembly.Memory({ initial: 0 }) } });
  } else {
    try {
      exitCode = Math.min(wasi.start(instance) >>> 0, 255);
    } catch (error) {
      [exitCode, problem] = [134, `${args[0]} trapped: ${error}\n`];
    }
  }
  while (descriptors > 0) calls.fd_close(--descriptors);
  return { exitCode, problem };
}

/** Returns the instance, or the reason why instantiation failed. */
function instantiate(module: object | string, calls: WasiCalls): object | string {
  if (typeof module === 'string') return module;
  try {
    let memory: ModuleMemory | undefined;
    const imports = { wasi_snapshot_preview1: checkPaths(calls, () => memory) };
    const instance = new WebAssembly.Instance(module, imports);
    memory = instance.exports.memory;
    return instance;
  } catch (error) {
    return String(error);
  }
}

/**
 * Node only compares path prefixes, so it treats `../work..` as a path below `work` and opens the
 * parent folder. The returned calls refuse any path that leaves the folder of its descriptor.
 */
function checkPaths(calls: WasiCalls, memoryOf: () => ModuleMemory | undefined): WasiCalls {
  // The parameters that hold the address of a path. The following parameter holds its length.
  const addresses = {
    path_create_directory: [1],
    path_remove_directory: [1],
    path_unlink_file: [1],
    path_filestat_get: [2],
    path_filestat_set_times: [2],
    path_open: [2],
    path_link: [2, 5],
    path_readlink: [1],
    path_rename: [1, 4],
  };
  const checked = Object.entries(addresses).map(([name, places]) => {
    const call = (...values: unknown[]) => {
      const memory = Buffer.from(memoryOf()?.buffer ?? new ArrayBuffer(0));
      const paths = places.map((at) => {
        const start = Number(values[at]) >>> 0;
        return memory.toString('latin1', start, start + (Number(values[at + 1]) >>> 0));
      });
      // 76 is WASI's `notcapable` error.
      return paths.every(staysBelow) ? calls[name]?.(...values) : 76;
    };
    return [name, call];
  });
  return { ...calls, ...Object.fromEntries(checked) };
}

function staysBelow(path: string): boolean {
  if (path.startsWith('/') || path.includes('\0')) return false;
  let depth = 0;
  for (const name of path.split('/')) {
    if (name === '..') depth -= 1;
    else if (name !== '' && name !== '.') depth += 1;
    if (depth < 0) return false;
  }
  return true;
}

/**
 * Makes artifacts, secrets and volumes accessible to the module. They are symbolic links out of the
 * working folder, which WASI does not follow, so links to files are replaced with copies. Returns
 * the links to folders, keyed by their path in the module.
 */
function openLinks(node: NodeModules, top: string, folder: string): Record<string, string> {
  const { fs } = node;
  const folders: Record<string, string> = {};
  for (const entry of fs.readdirSync(`${top}${folder}`, { withFileTypes: true })) {
    const path = `${folder}/${entry.name}`;
    const link = `${top}${path}`;
    if (entry.isDirectory()) Object.assign(folders, openLinks(node, top, path));
    const target = entry.isSymbolicLink() ? fs.statSync(link, { throwIfNoEntry: false }) : null;
    if (target?.isDirectory()) folders[path] = link;
    else if (target) {
      const source = fs.realpathSync(link);
      fs.unlinkSync(link);
      fs.copyFileSync(source, link, fs.constants.COPYFILE_FICLONE);
    }
  }
  return folders;
}
