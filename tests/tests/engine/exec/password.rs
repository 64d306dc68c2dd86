//! The stored form of passwords.

use quorate_exec::password::{SALT_BYTES, Verifier, matches_password, read, verifier_of};

/// Made by PostgreSQL 15 for the password `secret`.
const OF_POSTGRESQL: &str = "SCRAM-SHA-256$4096:Few6st7/YXJ2D6Tb1umfFg==$H2ixSrugLC5O98BChDK8eynIydLlrVQyiy+5zio97rw=:ZYMMvExwVuNx7gwMaIfy/w7hsPQDOpDdbmQDuWzYvZs=";

#[test]
fn verifiers_are_those_of_postgresql() {
    let Some(Verifier { salt, .. }) = read(OF_POSTGRESQL) else { panic!("it is not understood") };
    assert_eq!(verifier_of("secret", salt.try_into().unwrap()).unwrap(), OF_POSTGRESQL);
    assert!(matches_password(OF_POSTGRESQL, "secret") && !matches_password(OF_POSTGRESQL, "Secret"));
}

#[test]
fn ready_made_ones_are_kept_and_what_only_looks_like_one_is_a_password() {
    assert_eq!(verifier_of(OF_POSTGRESQL, [0; SALT_BYTES]).unwrap(), OF_POSTGRESQL);
    for cut in ["SCRAM-SHA-256$4096:", "SCRAM-SHA-256$0:AA==$AA==:AA==", "md5", "md5xyz"] {
        let verifier = verifier_of(cut, [0; SALT_BYTES]).unwrap();
        assert!(verifier != cut && matches_password(&verifier, cut), "{cut}");
    }
}

#[test]
fn md5_is_refused() {
    let error = verifier_of("md5a3556571e93b0d20722ba62be61e8c2d", [0; SALT_BYTES]).unwrap_err();
    assert_eq!(error.to_string(), "ERROR 0A000: passwords that were hashed with MD5 are not supported");
}

#[test]
fn passwords_are_normalized_unless_saslprep_refuses_them() {
    let verifier = |password| verifier_of(password, [0; SALT_BYTES]).unwrap();
    // The examples of RFC 4013: a soft hyphen, a Roman numeral, and a control character.
    assert_eq!([verifier("I\u{ad}X"), verifier("\u{2168}")], [verifier("IX"), verifier("IX")]);
    assert!(matches_password(&verifier("\u{2168}\u{7}"), "\u{2168}\u{7}"));
    assert!(!matches_password(&verifier("\u{2168}\u{7}"), "IX\u{7}"));
}
