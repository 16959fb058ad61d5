inspect: [CgroupnsMode]
