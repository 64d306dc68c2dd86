//! The rules of `USING hnsw` and `USING ivfflat`. The limits and the options are pgvector's, so that a dump loads there. Its options
//! change nothing here; `cell_size`, which it lacks, does.

use crate::catalog::{Index, IndexMethod, StorageOptions, VectorKey, integer_option};
use crate::parser::ViewOptions;
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use quorate_vector::Precision;

/// The greatest size of an indexed vector: 2,000 singles or 4,000 halves.
const MAX_VECTOR_BYTES: usize = 8_000;

/// Each option with its method unless both have it, and its least and greatest value.
const VECTOR_INDEX_OPTIONS: [(&str, Option<IndexMethod>, (i32, i32)); 4] = [
    ("m", Some(IndexMethod::Hnsw), (2, 100)),
    ("ef_construction", Some(IndexMethod::Hnsw), (4, 1_000)),
    ("lists", Some(IndexMethod::Ivfflat), (1, 32_768)),
    (VectorKey::CELL_SIZE_OPTION, None, VectorKey::CELL_SIZE_BOUNDS),
];
const DEFAULT_M: i32 = 16;
const DEFAULT_EF_CONSTRUCTION: i32 = 64;

/// Fails for the operator classes that only pgvector has.
pub(super) fn refuse_unsupported_opclass(method: IndexMethod, name: Option<&str>) -> Result<()> {
    use IndexMethod::{Hnsw, Ivfflat};
    let (name, hint) = match (method, name) {
        (Hnsw, Some(name @ ("vector_l1_ops" | "halfvec_l1_ops"))) => {
            (name, "Leave the index out: ORDER BY <+> with LIMIT finds the exact nearest rows without one.")
        }
        (Hnsw | Ivfflat, Some(name @ "bit_hamming_ops")) | (Hnsw, Some(name @ "bit_jaccard_ops")) => {
            (name, "Index the vectors themselves, which the index quantizes, or leave it out for an exact search.")
        }
        _ => return Ok(()),
    };
    Err(Error::unsupported(format!("operator class \"{name}\" is not supported"), hint))
}

/// The dimensions that the type of a key declares.
pub(super) fn dimensions(method: IndexMethod, ty: &Type) -> Result<u32> {
    let most = MAX_VECTOR_BYTES / ty.vector_precision().map_or(1, Precision::element_bytes);
    match u32::try_from(ty.typmod()) {
        Ok(dimensions) if dimensions as usize <= most => Ok(dimensions),
        Ok(_) => {
            let message = format!("column cannot have more than {most} dimensions for {} index", method.name());
            Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
        }
        Err(_) => Err(invalid_option_error("column does not have dimensions".to_owned())
            .with_hint("Declare them, as in vector(384), or index a cast to such a type.")),
    }
}

/// The options of an index after WITH or SET (`given`).
pub(in crate::binder::ddl) fn apply_vector_options(
    mut options: StorageOptions,
    given: &ViewOptions,
    method: IndexMethod,
) -> Result<StorageOptions> {
    let mut seen = Vec::new();
    for (name, value) in given {
        let mut of_method =
            VECTOR_INDEX_OPTIONS.into_iter().filter(|(_, only, _)| only.is_none_or(|only| only == method));
        let Some((.., (least, most))) = of_method.find(|(known, ..)| *known == name.as_str()) else {
            return Err(invalid_option_error(format!("unrecognized parameter \"{name}\"")));
        };
        if seen.contains(&name) {
            return Err(invalid_option_error(format!("parameter \"{name}\" specified more than once")));
        }
        seen.push(name);
        let value = value.as_deref().unwrap_or("true").trim();
        let number = integer_option(value)
            .ok_or_else(|| invalid_option_error(format!("invalid value for integer option \"{name}\": {value}")))?;
        if !(least..=most).contains(&number) {
            return Err(invalid_option_error(format!("value {value} out of bounds for option \"{name}\""))
                .with_detail(format!("Valid values are between \"{least}\" and \"{most}\".")));
        }
        options.retain(|(known, _)| known != name);
        options.push((name.clone(), value.to_owned()));
    }
    Ok(options)
}

/// Fails if pgvector could not build an index with these options together.
pub(super) fn check_options(index: &Index) -> Result<()> {
    let m = index.option("m").unwrap_or(DEFAULT_M);
    if index.option("ef_construction").unwrap_or(DEFAULT_EF_CONSTRUCTION) < m.saturating_mul(2) {
        return Err(invalid_option_error("ef_construction must be greater than or equal to 2 * m".to_owned()));
    }
    Ok(())
}

fn invalid_option_error(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
