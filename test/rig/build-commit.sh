#!/bin/sh
# Builds a commit with its own lock file and scripts, unless FOLDER exists. FOLDER gets the package
# without Node, as `package.tgz` and unpacked in `package`.
#
#   build-commit.sh REPOSITORY COMMIT FOLDER
set -eu
repository=$1 commit=$2 folder=$3

umask 022 # instances run as other users
mkdir -p "${folder%/*}"
# Parallel callers wait here. The programs of an interrupted build hold the lock until they exit.
exec 9>"$folder.lock"
flock 9
[ ! -d "$folder" ] || exit 0

scratch=$folder.partial
rm -rf "$scratch"
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$scratch/source" "$scratch/result"
git -C "$repository" archive --output "$scratch/source.tar" "$commit"
cd "$scratch/source"
tar -xf ../source.tar --no-same-permissions
# Before it had this flag, the script built only for the machine's own architecture.
flags=
if grep -q -e --arch scripts/package.mjs; then flags="--arch $("$NODE" -p process.arch)"; fi
# This also installs the dependencies and builds.
package=$("$NODE" scripts/package.mjs --out ../out $flags npm)
mv "$package" ../result/package.tgz
tar -xzf ../result/package.tgz -C ../result
sync -f ../result # a power cut must not publish empty files
mv -T ../result "$folder"
