/** Builds WebAssembly modules for WASI preview 1 from the text format, with a few helpers. */
import loadWabt from 'wabt';

const wabt = await loadWabt();

/** Their parameters. All but `proc_exit` return an error number. */
const WASI_CALLS = {
  args_get: 'i32 i32',
  args_sizes_get: 'i32 i32',
  environ_get: 'i32 i32',
  environ_sizes_get: 'i32 i32',
  fd_close: 'i32',
  fd_read: 'i32 i32 i32 i32',
  fd_write: 'i32 i32 i32 i32',
  path_create_directory: 'i32 i32 i32',
  path_open: 'i32 i32 i32 i32 i32 i64 i64 i32 i32',
  path_symlink: 'i32 i32 i32 i32 i32',
  poll_oneoff: 'i32 i32 i32 i32',
  proc_raise: 'i32',
};

/** The memory has arguments of calls below 1024, texts from there on, and a buffer from here. */
export const BUFFER = 8192;

const HELPERS = `
  (func $write (param $fd i32) (param $at i32) (param $length i32)
    (i32.store (i32.const 0) (local.get $at))
    (i32.store (i32.const 4) (local.get $length))
    (drop (call $fd_write (local.get $fd) (i32.const 0) (i32.const 1) (i32.const 8))))
  ;; Writes a word, a number and a line end in one call.
  (func $count (param $fd i32) (param $word i32) (param $length i32) (param $n i32) (local $at i32)
    (i32.store8 (local.tee $at (i32.const 511)) (i32.const 10))
    (loop $digit
      (local.set $at (i32.sub (local.get $at) (i32.const 1)))
      (i32.store8 (local.get $at) (i32.add (i32.const 48) (i32.rem_u (local.get $n) (i32.const 10))))
      (br_if $digit (local.tee $n (i32.div_u (local.get $n) (i32.const 10)))))
    (local.set $at (i32.sub (local.get $at) (local.get $length)))
    (memory.copy (local.get $at) (local.get $word) (local.get $length))
    (call $write (local.get $fd) (local.get $at) (i32.sub (i32.const 512) (local.get $at))))
  (func $sleep (param $ms i64)
    (i32.store (i32.const 80) (i32.const 1))
    (i64.store (i32.const 88) (i64.mul (local.get $ms) (i64.const 1000000)))
    (drop (call $poll_oneoff (i32.const 64) (i32.const 128) (i32.const 1) (i32.const 8))))
  ;; Returns the descriptor, or 0. Flags 0: to read, 1: to create and write.
  (func $open (param $path i32) (param $length i32) (param $flags i32) (result i32)
    (i32.store (i32.const 12) (i32.const 0))
    (drop (call $path_open (i32.const 3) (i32.const 1) (local.get $path) (local.get $length)
      (local.get $flags) (select (i64.const 64) (i64.const 2) (local.get $flags)) (i64.const 0)
      (i32.const 0) (i32.const 12)))
    (i32.load (i32.const 12)))
  (func $copy (param $from i32) (param $to i32)
    (i32.store (i32.const 0) (i32.const ${BUFFER}))
    (i32.store (i32.const 4) (i32.const 4096))
    (drop (call $fd_read (local.get $from) (i32.const 0) (i32.const 1) (i32.const 8)))
    (call $write (local.get $to) (i32.const ${BUFFER}) (i32.load (i32.const 8))))
  ;; Prints the texts in the buffer, whose size is at 20, as lines.
  (func $lines (local $at i32)
    (loop $next
      (if (i32.eqz (i32.load8_u offset=${BUFFER} (local.get $at)))
        (then (i32.store8 offset=${BUFFER} (local.get $at) (i32.const 10))))
      (br_if $next (i32.lt_u
        (local.tee $at (i32.add (local.get $at) (i32.const 1))) (i32.load (i32.const 20)))))
    (call $write (i32.const 1) (i32.const ${BUFFER}) (i32.load (i32.const 20))))
  (func $printEnvironment
    (drop (call $environ_sizes_get (i32.const 16) (i32.const 20)))
    (drop (call $environ_get (i32.const 512) (i32.const ${BUFFER})))
    (call $lines))
  (func $printArguments
    (drop (call $args_sizes_get (i32.const 16) (i32.const 20)))
    (drop (call $args_get (i32.const 512) (i32.const ${BUFFER})))
    (call $lines))`;

export function fromText(text: string): Uint8Array {
  const parsed = wabt.parseWat('test.wat', text);
  try {
    parsed.validate();
    return parsed.toBinary({}).buffer;
  } finally {
    parsed.destroy();
  }
}

/**
 * A program with this body, which has the variable `$n`. A text in double quotes stands for its
 * address and its length.
 */
export function wasmProgram(body: string): Uint8Array {
  let data = '';
  let address = 1024;
  const code = body.replace(/"([^"]*)"/g, (_, text: string) => {
    data += `(data (i32.const ${address}) ${JSON.stringify(text)})`;
    address += text.length;
    return `(i32.const ${address - text.length}) (i32.const ${text.length})`;
  });
  const imports = Object.entries(WASI_CALLS).map(
    ([name, parameters]) =>
      `(import "wasi_snapshot_preview1" "${name}" (func $${name} (param ${parameters}) (result i32)))`,
  );
  return fromText(`(module ${imports.join('\n')}
    (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
    (memory (export "memory") 2) ${data} ${HELPERS}
    (func (export "_start") (local $n i32) ${code}))`);
}

/** Parts of a body. */
export const print = (line: string) => `(call $write (i32.const 1) "${line}\n")`;
export const exit = (code: number) => `(call $exit (i32.const ${code}))`;
export const openToRead = (path: string) => `(call $open "${path}" (i32.const 0))`;
export const create = (path: string) => `(call $open "${path}" (i32.const 1))`;
export const waitFor = (path: string) =>
  `(loop $wait (call $sleep (i64.const 20)) (br_if $wait (i32.eqz ${openToRead(path)})))`;
export const SPIN = '(loop $spin (br $spin))';
