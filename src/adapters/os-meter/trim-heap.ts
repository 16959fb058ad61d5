/** Returns freed memory to the kernel. glibc would keep about 15 MB after a release. */
import koffi from 'koffi';

const trim = koffi.load(null).func('int malloc_trim(size_t)');

export function trimHeap(): void {
  trim(0);
}
