/**
 * The system calls that a container may make. Known dangerous calls fail with EPERM unless the
 * container has their capability. All unlisted calls fail with ENOSYS, so that a new C library
 * falls back to an older call. The OCI runtime ignores names that the architecture lacks.
 */
import { constants } from 'node:os';

const ALLOWED = {
  descriptors: `open openat openat2 creat close close_range dup dup2 dup3 flock ioctl
    pipe pipe2 lseek _llseek name_to_handle_at`,
  contents: `read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2 sendfile
    sendfile64 splice tee vmsplice copy_file_range truncate truncate64 ftruncate ftruncate64
    fallocate readahead fadvise64 fadvise64_64 arm_fadvise64_64 cachestat`,
  durability: 'sync syncfs fsync fdatasync sync_file_range sync_file_range2 arm_sync_file_range',
  folders: `getcwd chdir fchdir getdents getdents64 mkdir mkdirat rmdir mknod mknodat link linkat
    symlink symlinkat readlink readlinkat unlink unlinkat rename renameat renameat2`,
  metadata: `stat stat64 lstat lstat64 fstat fstat64 newfstatat fstatat64 statx statfs statfs64
    fstatfs fstatfs64 access faccessat faccessat2 umask chmod fchmod fchmodat fchmodat2 chown
    chown32 lchown lchown32 fchown fchown32 fchownat utime utimes futimesat utimensat
    utimensat_time64`,
  attributes: `getxattr lgetxattr fgetxattr setxattr lsetxattr fsetxattr listxattr llistxattr
    flistxattr removexattr lremovexattr fremovexattr`,
  events: `select _newselect pselect6 pselect6_time64 poll ppoll ppoll_time64 epoll_create
    epoll_create1 epoll_ctl epoll_wait epoll_pwait epoll_pwait2 eventfd eventfd2 inotify_init
    inotify_init1 inotify_add_watch inotify_rm_watch fanotify_mark io_setup io_submit io_cancel
    io_getevents io_pgetevents io_pgetevents_time64 io_destroy`,
  memory: `brk mmap mmap2 mremap munmap mprotect madvise mincore msync mlock mlock2 mlockall munlock
    munlockall remap_file_pages membarrier memfd_create memfd_secret pkey_alloc pkey_mprotect
    pkey_free map_shadow_stack mseal cacheflush riscv_flush_icache`,
  processes: `fork vfork execve execveat exit exit_group wait4 waitid waitpid getpid getppid gettid
    getpgid getpgrp setpgid getsid setsid pidfd_open process_mrelease prctl arch_prctl`,
  threads: `futex futex_time64 futex_wait futex_waitv futex_wake futex_requeue get_robust_list
    set_robust_list set_tid_address get_thread_area set_thread_area set_tls modify_ldt rseq`,
  debugging: 'ptrace breakpoint',
  scheduling: `sched_yield sched_getaffinity sched_setaffinity sched_getattr sched_setattr
    sched_getparam sched_setparam sched_getscheduler sched_setscheduler sched_get_priority_min
    sched_get_priority_max sched_rr_get_interval sched_rr_get_interval_time64 getpriority
    setpriority ioprio_get ioprio_set getrlimit ugetrlimit setrlimit prlimit64 getrusage times`,
  identity: `getuid getuid32 geteuid geteuid32 getresuid getresuid32 setuid setuid32 setreuid
    setreuid32 setresuid setresuid32 setfsuid setfsuid32 getgid getgid32 getegid getegid32 getresgid
    getresgid32 setgid setgid32 setregid setregid32 setresgid setresgid32 setfsgid setfsgid32
    getgroups getgroups32 setgroups setgroups32 capget capset`,
  sandboxes: 'seccomp landlock_create_ruleset landlock_add_rule landlock_restrict_self',
  signals: `kill tkill tgkill pidfd_send_signal pause sigaltstack signalfd signalfd4 sigprocmask
    sigreturn rt_sigaction rt_sigprocmask rt_sigpending rt_sigsuspend rt_sigreturn rt_sigtimedwait
    rt_sigtimedwait_time64 rt_sigqueueinfo rt_tgsigqueueinfo restart_syscall`,
  clocks: `time gettimeofday clock_gettime clock_gettime64 clock_getres clock_getres_time64 adjtimex
    clock_adjtime clock_adjtime64 nanosleep clock_nanosleep clock_nanosleep_time64`,
  timers: `alarm getitimer setitimer timer_create timer_settime timer_settime64 timer_gettime
    timer_gettime64 timer_getoverrun timer_delete timerfd_create timerfd_settime timerfd_settime64
    timerfd_gettime timerfd_gettime64`,
  sockets: `bind listen accept accept4 connect shutdown getsockname
    getpeername getsockopt setsockopt send sendto sendmsg sendmmsg recv recvfrom recvmsg recvmmsg
    recvmmsg_time64`,
  ipc: `ipc shmget shmat shmdt shmctl semget semop semtimedop semtimedop_time64 semctl msgget msgsnd
    msgrcv msgctl mq_open mq_timedsend mq_timedsend_time64 mq_timedreceive mq_timedreceive_time64
    mq_notify mq_getsetattr mq_unlink`,
  machine: 'uname sysinfo getcpu getrandom riscv_hwprobe',
};

const BY_CAPABILITY = {
  BPF: 'bpf',
  DAC_READ_SEARCH: 'open_by_handle_at',
  PERFMON: 'perf_event_open',
  SYS_ADMIN: `mount umount umount2 mount_setattr move_mount open_tree fsopen fsconfig fsmount fspick
    unshare setns sethostname setdomainname quotactl quotactl_fd fanotify_init bpf perf_event_open
    syslog`,
  SYS_BOOT: 'reboot',
  SYS_CHROOT: 'chroot',
  SYS_MODULE: 'init_module finit_module delete_module',
  SYS_NICE: 'mbind get_mempolicy set_mempolicy set_mempolicy_home_node',
  SYS_PACCT: 'acct',
  SYS_PTRACE: 'kcmp pidfd_getfd process_madvise process_vm_readv process_vm_writev',
  SYS_RAWIO: 'ioperm iopl',
  SYS_TIME: 'stime settimeofday clock_settime clock_settime64',
  SYS_TTY_CONFIG: 'vhangup',
  SYSLOG: 'syslog',
};

/**
 * socketcall(2) of 32-bit x86 hides the socket family from the filter, and 64-bit programs can call
 * it too. Leaving it unlisted is not enough, because libseccomp allows it along with socket(2).
 */
const DENIED = `add_key request_key keyctl io_uring_setup io_uring_enter io_uring_register
  kexec_load kexec_file_load migrate_pages move_pages pivot_root swapon swapoff userfaultfd socketcall`;

/** The CLONE_NEW* flags. clone3 keeps its flags in memory, where a filter cannot see them. */
const NAMESPACE_FLAGS = [17, 25, 26, 27, 28, 29, 30].map((bit) => 2 ** bit);
/**
 * Any other family would make the kernel load a rarely used module, or, like AF_VSOCK, reach beyond
 * the network namespace.
 */
const SOCKET_FAMILIES = {
  unspecified: 0,
  unix: 1,
  inet: 2,
  inet6: 10,
  key: 15,
  netlink: 16,
  packet: 17,
  pppox: 24,
  can: 29,
  bluetooth: 31,
  xdp: 44,
};
/** Linux and its 32-bit form, each also with UNAME26, and the query (personality(2)). */
const PERSONALITIES = [0, 8, 0x2_0000, 0x2_0008, 0xffff_ffff];
/**
 * F_SETLEASE and F_SETDELEG of fcntl(2). They let an owner block any process that opens the
 * file, and a container's root owns the artifacts that Tendril and other teams read (ADR 0038).
 */
const [SET_LEASE, SET_DELEGATION] = [1024, 1040];
/** A 64-bit machine also runs 32-bit programs. Other machines get their own architecture only. */
const ARCHITECTURES: Partial<Record<NodeJS.Architecture, readonly string[]>> = {
  arm64: ['SCMP_ARCH_AARCH64', 'SCMP_ARCH_ARM'],
  x64: ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86'],
};

export function seccompOf(capabilities: readonly string[]): object {
  const namesIn = (lists: readonly string[]) => [...new Set(lists.join(' ').split(/\s+/))];
  const granted = Object.entries(BY_CAPABILITY).flatMap(([name, calls]) =>
    capabilities.includes(name) ? calls : [],
  );
  const allowed = namesIn([...Object.values(ALLOWED), ...granted]);
  const denied = namesIn([DENIED, ...Object.values(BY_CAPABILITY)]).filter(
    (name) => !allowed.includes(name),
  );
  const allow = (names: string[], ...args: object[]) => ({ names, action: 'SCMP_ACT_ALLOW', args });
  const deny = (names: string[], ...args: object[]) => ({
    names,
    action: 'SCMP_ACT_ERRNO',
    errnoRet: constants.errno.EPERM,
    args,
  });
  const first = (op: string, value: number, valueTwo = 0) => ({
    index: 0,
    op: `SCMP_CMP_${op}`,
    value,
    valueTwo,
  });
  const cloning = capabilities.includes('SYS_ADMIN')
    ? [allow(['clone', 'clone3'])]
    : [
        allow(
          ['clone'],
          first(
            'MASKED_EQ',
            NAMESPACE_FLAGS.reduce((all, flag) => all + flag),
          ),
        ),
        ...NAMESPACE_FLAGS.map((flag) => deny(['clone'], first('MASKED_EQ', flag, flag))),
        // glibc falls back to clone only after ENOSYS, and a runtime may ignore defaultErrnoRet.
        { ...deny(['clone3']), errnoRet: constants.errno.ENOSYS },
      ];
  const fcntl = ['fcntl', 'fcntl64'];
  const second = (op: string, value: number) => ({ ...first(op, value), index: 1 });
  // The kernel ignores the upper half of the argument, so the filter has to list what it allows.
  const fileControl = capabilities.includes('LEASE')
    ? [allow(fcntl)]
    : [
        allow(fcntl, second('LT', SET_LEASE)),
        ...Array.from({ length: SET_DELEGATION - SET_LEASE - 1 }, (_, at) =>
          allow(fcntl, second('EQ', SET_LEASE + 1 + at)),
        ),
      ];
  return {
    defaultAction: 'SCMP_ACT_ERRNO',
    defaultErrnoRet: constants.errno.ENOSYS,
    architectures: ARCHITECTURES[process.arch],
    syscalls: [
      allow(allowed),
      deny(denied),
      ...cloning,
      ...fileControl,
      ...Object.values(SOCKET_FAMILIES).map((family) =>
        allow(['socket', 'socketpair'], first('EQ', family)),
      ),
      ...PERSONALITIES.map((value) => allow(['personality'], first('EQ', value))),
    ],
  };
}
