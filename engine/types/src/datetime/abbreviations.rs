//! Abbreviations of time zones in PostgreSQL's default list.

use std::sync::LazyLock;

/// Abbreviations and quarters of an hour east of UTC, in alphabetical order.
const OFFSETS_IN_QUARTER_HOURS: &str = "\
ACDT:42 ACSST:42 ACST:38 ACT:-20 ACWST:35 ADT:-12 AEDT:44 AESST:44 AEST:40 AFT:18 AKDT:-32 AKST:-36 ALMST:28 ALMT:24 \
AMST:16 AMT:-16 ANAST:48 ANAT:48 ARST:-12 ART:-12 AST:-16 AWSST:36 AWST:32 AZOST:0 AZOT:-4 AZST:16 AZT:16 BDST:8 \
BDT:24 BNT:32 BORT:32 BOT:-16 BRA:-12 BRST:-8 BRT:-12 BST:4 BTT:24 CADT:42 CAST:38 CCT:32 CDT:-20 CEST:8 CET:4 \
CETDST:8 CHADT:55 CHAST:51 CHUT:40 CKT:-40 CLST:-12 CLT:-12 COT:-20 CST:-24 CXT:28 DAVT:28 DDUT:40 EASST:-20 EAST:-20 \
EAT:12 EDT:-16 EEST:12 EET:8 EETDST:12 EGST:0 EGT:-4 EST:-20 FET:12 FJST:52 FJT:48 FKST:-12 FKT:-12 FNST:-4 FNT:-8 \
GALT:-24 GAMT:-36 GEST:16 GET:16 GFT:-12 GILT:48 GMT:0 GYT:-16 HKT:32 HST:-40 ICT:28 IDT:12 IOT:24 IRKST:32 IRKT:32 \
IRT:14 IST:8 JAYT:36 JST:36 KDT:40 KGST:24 KGT:24 KOST:44 KRAST:28 KRAT:28 KST:36 LHDT:44 LHST:42 LIGT:40 LINT:56 \
LKT:22 MAGST:44 MAGT:44 MART:-38 MAWT:20 MDT:-24 MEST:8 MESZ:8 MET:4 METDST:8 MEZ:4 MHT:48 MMT:26 MPT:40 MSD:16 MSK:12 \
MST:-28 MUST:20 MUT:16 MVT:20 MYT:32 NDT:-10 NFT:-14 NOVST:28 NOVT:28 NPT:23 NST:-14 NUT:-44 NZDT:52 NZST:48 NZT:48 \
OMSST:24 OMST:24 PDT:-28 PET:-20 PETST:48 PETT:48 PGT:40 PHT:32 PKST:24 PKT:20 PMDT:-8 PMST:-12 PONT:44 PST:-32 PWT:36 \
PYST:-12 PYT:-12 RET:16 SADT:42 SAST:8 SCT:16 SGT:32 TAHT:-40 TFT:20 TJT:20 TKT:52 TMT:20 TOT:52 TRUT:40 TVT:48 UCT:0 \
ULAST:36 ULAT:32 UT:0 UTC:0 UYST:-8 UYT:-12 UZST:24 UZT:20 VET:-16 VLAST:40 VLAT:40 VOLT:12 VUT:44 WADT:32 WAKT:48 \
WAST:28 WAT:4 WDT:36 WET:0 WETDST:4 WFT:48 WGST:-8 WGT:-12 XJT:24 YAKST:36 YAKT:36 YAPT:40 YEKST:24 YEKT:20 Z:0 ZULU:0";

/// The abbreviations that mean daylight saving time.
const DST_ABBREVIATIONS: &str = "\
ACDT ACSST ADT AEDT AESST AKDT ALMST AWSST AZOST BDST BRST BST CADT CDT CEST CETDST CHADT CLST CLT EASST EAST \
EDT EEST EETDST EGST FJST FNST IDT KDT KGST LHDT MDT MEST MESZ METDST MSD MUST NDT NZDT PDT PKST PMDT PYST SADT \
ULAST UYST UZST WADT WDT WETDST WGST YEKST";

/// Each abbreviation, its seconds east of UTC, and whether it is daylight saving time.
pub fn all_abbreviations() -> impl Iterator<Item = (&'static str, i32, bool)> {
    entries(OFFSETS_IN_QUARTER_HOURS).filter_map(|(name, _)| {
        Some((name, abbreviation_offset(name)?, DST_ABBREVIATIONS.split(' ').any(|other| other == name)))
    })
}

/// Seconds east of UTC of an abbreviation, in any case.
pub fn abbreviation_offset(word: &str) -> Option<i32> {
    static OFFSETS: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| entries(OFFSETS_IN_QUARTER_HOURS).collect());
    Some(look_up(&OFFSETS, word)?.parse::<i32>().ok()? * 900)
}

fn entries(list: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    list.split(' ').filter_map(|entry| entry.split_once(':'))
}

/// The value of an abbreviation, in any case, among entries in alphabetical order.
fn look_up(entries: &[(&str, &'static str)], word: &str) -> Option<&'static str> {
    let upper = || word.bytes().map(|byte| byte.to_ascii_uppercase());
    entries.binary_search_by(|(name, _)| name.bytes().cmp(upper())).ok().map(|at| entries[at].1)
}

/// Abbreviations whose offset has changed, with the zones that give the offset at each time, in alphabetical order.
const DYNAMIC_ABBREVIATIONS: &str = "\
AMST:Asia/Yerevan ANAST:Asia/Anadyr ANAT:Asia/Anadyr ARST:America/Argentina/Buenos_Aires \
ART:America/Argentina/Buenos_Aires AZST:Asia/Baku AZT:Asia/Baku CKT:Pacific/Rarotonga CLT:America/Santiago \
DAVT:Antarctica/Davis EASST:Pacific/Easter EAST:Pacific/Easter FKST:Atlantic/Stanley FKT:Atlantic/Stanley \
GEST:Asia/Tbilisi GET:Asia/Tbilisi GYT:America/Guyana IOT:Indian/Chagos IRKST:Asia/Irkutsk IRKT:Asia/Irkutsk \
KGT:Asia/Bishkek KOST:Pacific/Kosrae KRAST:Asia/Krasnoyarsk KRAT:Asia/Krasnoyarsk LHDT:Australia/Lord_Howe \
LINT:Pacific/Kiritimati LKT:Asia/Colombo MAGST:Asia/Magadan MAGT:Asia/Magadan MAWT:Antarctica/Mawson \
MSK:Europe/Moscow NOVST:Asia/Novosibirsk NOVT:Asia/Novosibirsk NUT:Pacific/Niue OMSST:Asia/Omsk OMST:Asia/Omsk \
PETST:Asia/Kamchatka PETT:Asia/Kamchatka PYT:America/Asuncion SGT:Asia/Singapore TKT:Pacific/Fakaofo \
TMT:Asia/Ashgabat ULAT:Asia/Ulaanbaatar VET:America/Caracas VLAST:Asia/Vladivostok VLAT:Asia/Vladivostok \
VOLT:Europe/Volgograd YAKST:Asia/Yakutsk YAKT:Asia/Yakutsk YEKT:Asia/Yekaterinburg";

/// The zone that gives the offset of an abbreviation, if that has changed.
pub(super) fn dynamic_abbreviation_zone(word: &str) -> Option<&'static str> {
    static ZONES: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| entries(DYNAMIC_ABBREVIATIONS).collect());
    look_up(&ZONES, word)
}
