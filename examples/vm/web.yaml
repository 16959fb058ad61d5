# A web server in a virtual machine with Debian's kernel (docs/how-to/virtual-machines.md).
#
#   sh examples/vm/build.sh
#   tendril artifact put linux guest-kernel/vmlinuz
#   tendril artifact put web-initrd initrd
#   tendril apply -f examples/vm/web.yaml --wait
apiVersion: tendril/v1
kind: Service
metadata:
  name: web-vm
spec:
  runtime: vm
  kernel: linux
  initrd: web-initrd
  commandLine: quiet
  env:
    GREETING: Hello from a virtual machine
  ports:
    - containerPort: 80
  resources:
    cpu: 0.5
    memory: 128Mi
  placement:
    architecture: [x86_64]
