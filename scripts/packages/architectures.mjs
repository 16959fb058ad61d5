/** The architectures of the packages. `name` is Debian's and Docker's, and `cpu` is Node's. */
export const ARCHITECTURES = [
  {
    name: 'amd64',
    cpu: 'x64',
    elfMachine: 62,
    triplet: 'x86_64-linux-gnu',
    loader: '/lib64/ld-linux-x86-64.so.2',
  },
  {
    name: 'arm64',
    cpu: 'arm64',
    elfMachine: 183,
    triplet: 'aarch64-linux-gnu',
    loader: '/lib/ld-linux-aarch64.so.1',
  },
];

export function findArchitecture(word) {
  const found = ARCHITECTURES.find(({ cpu, name }) => word === name || word === cpu);
  if (!found) throw new Error(`there is no package for ${word}; choose amd64 or arm64`);
  return found;
}
