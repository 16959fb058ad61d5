/* Opens a Unix socket with both system calls of 32-bit x86, and prints whether each has worked. */
#include <stdio.h>

static const char *call(int number, long first, long second) {
  __asm__ volatile("int $0x80" : "+a"(number) : "b"(first), "c"(second), "d"(0) : "memory");
  return number < 0 ? "refused" : "allowed";
}

int main(void) {
  static int arguments[] = {1, 1, 0};
  printf("socket %s\n", call(359, 1, 1));
  printf("socketcall %s\n", call(102, 1, (long)arguments));
}
