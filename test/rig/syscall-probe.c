/*
 * Prints the numbers of the system calls that get past the seccomp filter, without running them.
 * A second filter traces every call, and the errors of the first take precedence: seccomp(2).
 */
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static void probe(long number, long first) {
  int status, child = fork();
  if (child == 0) {
    struct sock_filter trace = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_TRACE);
    struct sock_fprog filter = {1, &trace};
    ptrace(PTRACE_TRACEME, 0, 0, 0);
    raise(SIGSTOP);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0) syscall(number, first, 0, 0);
    __builtin_trap();
  }
  waitpid(child, &status, 0);
  ptrace(PTRACE_SETOPTIONS, child, 0, PTRACE_O_TRACESECCOMP);
  ptrace(PTRACE_CONT, child, 0, 0);
  waitpid(child, &status, 0);
  if (status >> 16 == PTRACE_EVENT_SECCOMP) printf("%ld(%ld)\n", number, first);
  kill(child, SIGKILL);
  waitpid(child, &status, 0);
}

int main(void) {
  for (long number = 0; number < 480; number++) probe(number, 0);
  for (long family = 1; family < 46; family++) probe(SYS_socket, family);
  for (int bit = 0; bit < 31; bit++) {
    probe(SYS_clone, 1L << bit);
    probe(SYS_personality, 1L << bit);
  }
}
