#!/bin/bash
# Installs the Python packages of benches/vectors.sh into a folder, and puts the embeddings of WordNet's glosses there unless it has them.
#
#   benches/vectors/prepare.sh FOLDER
set -euo pipefail
cache=${1:?name a folder}

install_packages() { "$cache/venv/bin/pip" install --quiet --disable-pip-version-check "$@"; }

[ -d "$cache/venv" ] || python3 -m venv "$cache/venv"
install_packages 'numpy==2.*' 'psycopg[binary]==3.*'
if [ -f "$cache/glosses.npy" ]; then exit; fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
install_packages 'onnxruntime==1.*' 'tokenizers==0.22.*' 'huggingface_hub==1.*'
(cd "$work" && apt-get -qq download wordnet-base && dpkg-deb -x wordnet-base_*.deb wordnet)
HF_HOME=$cache/hub "$cache/venv/bin/python" "$(dirname "$0")/embed.py" "$work/wordnet/usr/share/wordnet" "$work/glosses.npy"
mv "$work/glosses.npy" "$cache"
