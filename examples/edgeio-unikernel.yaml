# A unikernel in the deployment file of edgeIO. `image` names an artifact, for which you need a
# kernel of your own that QEMU can load (docs/how-to/virtual-machines.md):
#
#   tendril artifact put hello-unikernel ./hello_qemu-x86_64
api_version: v0.1
job_name: hello_unikernel
image: hello-unikernel
image_runtime: unikernel
requirements:
    cpu: 1 # cores
    memory: 32 # in MB
