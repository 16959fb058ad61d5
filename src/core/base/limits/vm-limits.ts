/** Limits on virtual machines. They are part of `limits`. */
export const vmLimits = {
  /**
   * Minimum memory of a guest, whose firmware alone needs some. Protects users from a typing error.
   */
  vmMemoryMinBytes: 16 * 1024 ** 2,
  /**
   * Length of a guest kernel's command line. Protects the log. Linux reads only 2,048 characters.
   */
  vmCommandLineLength: 4_096,
  /** The size of a disk as its guest sees it. Protects the memory of QEMU from a forged header. */
  vmDiskBytes: 2 * 1024 ** 4,
  /** Processors of a guest. Protects the node: each is a thread of QEMU. */
  vmProcessors: 64,
  /**
   * Size of one message from QEMU. Protects the memory of the node from a guest that has
   * compromised QEMU. @internal
   */
  qmpMessageBytes: 1024 * 1024,
  /**
   * Size of the stored events and errors of QEMU. Protects the disk from a guest that causes many.
   */
  qemuOutputBytes: 256 * 1024,
  /** Time for QEMU to respond. Protects tendril from a QEMU that hangs. */
  qmpReplyTimeoutMs: 30_000,
} as const;
