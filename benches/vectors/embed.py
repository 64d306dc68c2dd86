"""Embeds the glosses of WordNet: embed.py WORDNET_FOLDER OUTPUT.npy [MODEL]

WordNet 3.0 is copyright 2006 by Princeton University, under the WordNet licence. The default model is the ONNX form of
sentence-transformers/all-MiniLM-L6-v2, under the Apache licence 2.0. The vectors have length 1, and the order of the glosses.
"""

import os
import sys
from pathlib import Path

# Both libraries read these when they are loaded.
os.environ.update(ORT_DISABLE_TELEMETRY="1", HF_HUB_DISABLE_TELEMETRY="1")

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
TOKENS_PER_BATCH = 1024


def glosses(folder: Path) -> list[str]:
    lines = (line for part in ("noun", "verb", "adj", "adv") for line in (folder / f"data.{part}").read_text().splitlines())
    # The lines of the licence are indented. Equal texts would make the order of neighbours ambiguous.
    return list(dict.fromkeys(line.partition(" | ")[2].strip() for line in lines if not line.startswith(" ")))


def embed(texts: list[str], model: str) -> np.ndarray:
    tokenizer = Tokenizer.from_file(hf_hub_download(model, "tokenizer.json"))
    tokenizer.no_padding()
    options = onnxruntime.SessionOptions()
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")
    session = onnxruntime.InferenceSession(hf_hub_download(model, "onnx/model.onnx"), options, providers=["CPUExecutionProvider"])

    # The texts of a batch have equal length, so nothing is padded.
    tokens = [encoding.ids for encoding in tokenizer.encode_batch(texts)]
    by_length: dict[int, list[int]] = {}
    for number, ids in enumerate(tokens):
        by_length.setdefault(len(ids), []).append(number)

    means: dict[int, np.ndarray] = {}
    for length, numbers in sorted(by_length.items()):
        step = TOKENS_PER_BATCH // length
        for start in range(0, len(numbers), step):
            batch = numbers[start : start + step]
            inputs = np.array([tokens[number] for number in batch], dtype=np.int64)
            feed = {"input_ids": inputs, "attention_mask": np.ones_like(inputs), "token_type_ids": np.zeros_like(inputs)}
            means.update(zip(batch, session.run(None, feed)[0].mean(axis=1), strict=True))
        print(f"\rembedded {len(means)} of {len(texts)} texts", end="", file=sys.stderr, flush=True)
    print(file=sys.stderr)
    vectors = np.stack([means[number] for number in range(len(texts))])
    return vectors / np.linalg.norm(vectors, axis=1, keepdims=True)


if __name__ == "__main__":
    np.save(sys.argv[2], embed(glosses(Path(sys.argv[1])), sys.argv[3] if len(sys.argv) > 3 else MODEL))
