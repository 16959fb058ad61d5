# A WebAssembly module as a task. The same file runs on every node, whatever its processor is.
#
#   tendril apply -f examples/hello-wasm.yaml
#   tendril task submit hello-wasm --follow
#
apiVersion: tendril/v1
kind: Task
metadata:
  name: hello-wasm
spec:
  runtime: wasm                        # the node needs nothing installed
  moduleFile: ./hello-wasm/hello.wasm  # relative to this file; `apply` sends it as an artifact
  timeout: 10s
  resources:
    memory: 64Mi
