;; The source of hello.wasm, which `wat2wasm hello.wat` builds. Any program for WASI preview 1 can
;; take its place: docs/reference/runtimes.md names the commands for Go and Rust.
(module
  (import "wasi_snapshot_preview1" "fd_write"
    (func $fd_write (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (data (i32.const 16) "Hello from WebAssembly\n")
  (func (export "_start")
    ;; A list of one buffer: its address and its length.
    (i32.store (i32.const 0) (i32.const 16))
    (i32.store (i32.const 4) (i32.const 23))
    (drop (call $fd_write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8)))))
