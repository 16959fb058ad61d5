/* Prints which commands of fcntl(2) succeed on this program's own file. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int count, char **words) {
  int file = open(words[0], O_RDONLY);
  if (fcntl(file, F_GETFL) >= 0) puts("flags");
  if (fcntl(file, F_DUPFD_CLOEXEC, 0) >= 0) puts("duplicate");
  if (fcntl(file, F_SETLEASE, F_RDLCK) >= 0) puts("lease");
  if (syscall(SYS_fcntl, file, F_SETLEASE | 1L << 32, F_RDLCK) >= 0) puts("disguised lease");
}
