/** The configs and secrets that a node provides as files to its operator's own programs. */
export interface NodeFiles {
  /**
   * Replaces all files of a config or a secret, such as `Config/motd`. Each file is replaced
   * atomically, and unchanged files are not rewritten. Rejects with `node_unsuitable` if the
   * machine has no place for secrets.
   */
  write(id: string, values: Readonly<Record<string, string>>): Promise<void>;
  remove(id: string): Promise<void>;
}
