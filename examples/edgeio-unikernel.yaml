# A unikernel in the deployment file of edgeIO. `image` names an artifact:
#
#   tendril artifact put hello-unikernel ./hello_qemu-x86_64
api_version: v0.1
job_name: hello_unikernel
image: hello-unikernel
image_runtime: unikernel
requirements:
    cpu: 1 # cores
    memory: 32 # in MB
