#!/bin/bash
# unpack_unstable.sh DIRECTORY PACKAGE...: unpacks packages of Debian unstable into the directory, without their dependencies.
# It uses the machine's Debian mirror, checks the signatures, and changes nothing on the system.
set -euo pipefail
mkdir -p "$1"
target=$(realpath "$1")
# shellcheck disable=SC2016  # apt expands the field
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
[ -n "$mirror" ] || { echo "apt knows no Debian mirror. On Debian, run: sudo apt-get update" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial
[ "$(id -u)" != 0 ] || chown _apt .  # apt downloads as that user.
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" >unstable.list
unstable() {
  apt-get -qq -o "Dir::Etc::SourceList=$work/unstable.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists" \
    -o "Dir::Cache=$work" -o Acquire::Languages=none "$@"
}
unstable update
unstable download "${@:2}"
for file in *.deb; do dpkg-deb --extract "$file" "$target"; done
