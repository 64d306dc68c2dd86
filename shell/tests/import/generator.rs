//! Random expressions of SQLite over a table with a column of each imported type.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// The definition of each column, and its values between bars.
const COLUMNS: [(&str, &str); 18] = [
    ("i INTEGER", "0|1|-1|2|7|-7|100|3000000000|-3"),
    ("j INT", "0|1|2|3|-2|5|-4"),
    ("r REAL", "0.0|1.0|-1.5|2.5|0.1|2.675|1e-7|123456.789|-7.0|0.5"),
    ("n NUMERIC", "0|7|-7|2|2.5|0.1|19.99|-0.75|100|3"),
    ("m DECIMAL(8, 2)", "2|3|0.2|-4|1.005|12"),
    ("b BOOLEAN", "0|1"),
    ("w BOOL", "'t'|'f'"),
    ("s TEXT", r"''|'abc'|'ABC'|'Äpfel ß'|'äPFEL'|' pad '|'a%c'|'a\b'|'it''s'|'1234567890'|'日本語'|'K'"),
    ("x VARCHAR(9)", "'0'|'1'|'7'|'07'|'-3'|' 2 '|'2.5'|'7.0'|'1e2'|'12abc'|'.5x'|'3.'|'1e'|'-'|''"),
    ("c TEXT COLLATE NOCASE", "'abc'|'ABC'|'Abd'|'_'|'Z'|'Äpfel'|'äpfel'"),
    ("y BLOB", "x''|x'00'|x'616263'|x'ff00fe'"),
    ("u", "1|7|-2|0"),
    ("d DATE", "'2024-02-29'|'2023-12-31'|'2024-01-31'|'1969-07-20'|'2024-01-01'"),
    ("tm TIME", "'00:00:00'|'23:59:59'|'10:30:00'"),
    (
        "iso TEXT",
        "'2024-02-29'|'2024-01-01 00:00:00'|'2023-12-31T23:59:59.5'|'2024-03-31 01:30'|\
         '2024-01-01T01:00:00+02:30'|'2024-01-01 23:00:00-01:15'|'1999-12-31T12:00:00Z'|''",
    ),
    ("k UUID", "'00000000-0000-0000-0000-000000000000'|'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"),
    ("js JSON", r#"'{"a": 1}'|'[]'|'"x"'"#),
    ("ts DATETIME", "2024-01-01 00:00:00|2024-02-29 10:30:00|2023-12-31 23:59:59|1969-12-31 12:00:01"),
];

/// The formats of the last column, of which a seed takes one: the separator, and the text behind the seconds.
const STAMPS: [(&str, &str); 5] = [(" ", ""), (" ", ".000"), ("T", ".250Z"), ("T", ""), (" ", ".123456+00:00")];

/// The rules for numbers (`N`), texts (`T`), dates (`D`) and conditions (`C`): leaves, and forms with operands after `$`. `$A` is
/// any of the four. No form has parentheses of its own, so precedence decides.
const NUMBERS: [&str; 2] = [
    "i;j;r;n;m;b;u;n;i;0;1;2;-1;3;10;0.1;2.0;-2.5;1e3;0x10;2000000000;NULL;TRUE",
    "$N + $N;$N - $N;$N * $N;$N / $N;$N / $N;$N % $N;- $N;+ $N;~ $N;$N & $N;$N | $N;($N << 3);($N >> 1);abs($N);\
     sign($N);round($N);round($N, 2);round($N, 1);round($N, -1);ceil($N);ceiling($N);floor($N);sqrt($N);ln($N);\
     log10(j * 7);exp(j);sin(r);cos(n);pi();pow($N, 2);power(r, 0.5);mod(i, j);min($N, $N);max($N, $N, $N);\
     coalesce($N, $N);ifnull($N, 0);nullif($N, $N);iif($C, $N, $N);CASE WHEN $C THEN $N WHEN $C THEN $N END;\
     CASE $A WHEN $A THEN $N ELSE $N END;CAST($A AS INTEGER);CAST($A AS REAL);CAST($A AS NUMERIC);length($T);\
     length(y);length(substr(y, j, 2));length(CAST($T AS BLOB));instr($T, $T);unicode($T);unixepoch($D);julianday($D);\
     x + $N;$N / x",
];
const TEXTS: [&str; 2] = [
    r"s;s;x;x;c;w;k;js;iso;'';'abc';'B';'ä';'7';'2.5';' 1';'t';'\';NULL",
    "$T || $T;$T || $N;($N) || '';($N) || '';($D) || '';lower($T);upper($T);trim($T);ltrim($T);rtrim($T);trim($T, $T);\
     ltrim($T, 'a1');rtrim($T, $T);substr($T, -4);substr($T, 2);substr($T, 0, 2);substr($T, -5, 3);substr($T, 3, -2);\
     substr($T, j);substring($T, j, $N % 6);substr($T, $N % 12, j);replace($T, $T, $T);replace($T, 'a', '');char(228);\
     CAST($A AS TEXT);coalesce($T, $T);nullif($T, $T);min($T, $T);max($T, $T);iif($C, $T, $T);strftime('%Y', $D);\
     strftime('%s', $D);strftime('%Y-%m-%dT%H:%M:%S', $D);strftime('%j%d%m', $D);strftime('%w, %f %%', $D)",
];
const DATES: [&str; 2] = [
    "d;ts;ts;iso;tm;'2024-01-01';'2024-01-01 00:00:00';'2024-02-29T10:30:00';'10:30:00';NULL",
    "date($D);datetime($D);time($D);date($D, '+1 month');date($D, '-1 years');\
     datetime($D, '-36 hours', '+90 minutes');datetime($D, 'start of month', '-1 second');\
     date($D, 'start of year', '+59 days');datetime($D, 'start of day');datetime(i, 'unixepoch');coalesce($D, $D);\
     max($D, $D)",
];
const CONDITIONS: [&str; 2] = [
    "b;i;x;x = 0;x <> 1;b = 1;w = 't';c = 'ABC';n > 2.5;y = x'00';y > s;ts > '2024';d = ts;i = x;u = x",
    "$N = $N;$N < $N;$N >= $N;$N != $N;$T == $T;$T > $T;$T <= $T;$A = $A;$A < $A;$D = $D;$D <= $D;$D > $D;$A IS $A;\
     $A IS NOT $A;$A IS DISTINCT FROM $A;$A IS NULL;$A NOTNULL;$A ISNULL;$A NOT NULL;$C IS TRUE;$C IS NOT FALSE;\
     NOT $C;$C AND $C;$C OR $C;$N BETWEEN ($N) AND $N;$D NOT BETWEEN ($D) AND $D;$A BETWEEN ($A) AND $A;\
     $N IN ($N, $N);$A NOT IN ($A, $A);$T IN ('abc', 7, '');$T LIKE $T;$T LIKE '%b_';$T NOT LIKE 'Ä%';\
     ($T) LIKE 'a!%%' ESCAPE '!';s = $T COLLATE NOCASE;c COLLATE BINARY < $T",
];

/// Queries with the columns `id` and `v`. The `group_concat` of an empty text is NULL in SQLite 3.40, against its manual.
const QUERIES: &str = "\
    SELECT id, $A IN (SELECT $A FROM t) AS v FROM t;\
    SELECT id, (SELECT $A FROM t WHERE id > o.id ORDER BY id) = $A AS v FROM t AS o;\
    SELECT id, (v / 2) || '' AS v FROM (SELECT id, $N AS v FROM t);\
    SELECT id, v < $A AS v FROM (SELECT *, $A AS v FROM t);\
    SELECT id, v || '' AS v FROM (SELECT id, $N AS v FROM t UNION ALL SELECT -id, $N FROM t);\
    SELECT id % 3 AS id, sum($N) AS v FROM t GROUP BY 1;\
    SELECT id % 3 AS id, sum(n) / count($A) AS v FROM t GROUP BY 1;\
    SELECT id % 3 AS id, avg($N) AS v FROM t GROUP BY 1;\
    SELECT id % 3 AS id, total($N) FILTER (WHERE $C) AS v FROM t GROUP BY 1;\
    SELECT id % 3 AS id, min($A) AS v FROM t GROUP BY 1;\
    SELECT id % 3 AS id, max($A) AS v FROM t GROUP BY 1;\
    SELECT 1 AS id, count(DISTINCT $A) AS v FROM t;\
    SELECT 1 AS id, length(coalesce(group_concat($A), '')) AS v FROM t;\
    SELECT id, coalesce(group_concat($A, '+') OVER (ORDER BY id), '') AS v FROM t;\
    SELECT id, rank() OVER (ORDER BY ($A) || '' DESC) AS v FROM t;\
    SELECT id, lag($N, 2, $N) OVER (ORDER BY id) AS v FROM t;\
    SELECT id, 1 AS v FROM t WHERE $C;\
    SELECT id, rank() OVER (ORDER BY v) AS v FROM (SELECT id, $A AS v FROM t);\
    SELECT 1 AS id, sum(DISTINCT $N) AS v FROM t;\
    SELECT min(id) AS id, count(*) AS v FROM (SELECT id, $A AS k FROM t) GROUP BY k;\
    SELECT min(id) AS id, n * 2 / 3 AS v FROM t GROUP BY n * 2;\
    SELECT min(id) AS id, strftime('%m', d) / 2 AS v FROM t GROUP BY strftime('%m', d)";

pub struct Generator {
    random: StdRng,
    stamp: (&'static str, &'static str),
}

impl Generator {
    pub fn new(seed: u64) -> Generator {
        Generator { random: StdRng::seed_from_u64(seed), stamp: STAMPS[seed as usize % STAMPS.len()] }
    }

    /// The definitions of the columns.
    pub fn columns() -> String {
        format!("id INTEGER PRIMARY KEY, {}", COLUMNS.map(|(definition, _)| definition).join(", "))
    }

    /// Rows as the list after `VALUES`.
    pub fn rows(&mut self, count: usize) -> String {
        let (separator, suffix) = self.stamp;
        let mut row = |id: usize| {
            let values = COLUMNS.map(|(definition, values)| match self.pick(values, '|') {
                _ if id > 1 && self.random.random_ratio(1, 8) => "NULL".to_owned(),
                stamp if definition.starts_with("ts ") => format!("'{}{suffix}'", stamp.replace(' ', separator)),
                value => value.to_owned(),
            });
            format!("({id}, {})", values.join(", "))
        };
        (1..=count).map(&mut row).collect::<Vec<_>>().join(", ")
    }

    /// Consecutive numbers go through all forms, so that a few seeds leave none out.
    pub fn query(&mut self, number: usize) -> String {
        let expressions = [NUMBERS, TEXTS, DATES, CONDITIONS].into_iter().flat_map(|[_, forms]| forms.split(';'));
        let expressions = expressions.map(|form| format!("SELECT id, {form} AS v FROM t"));
        let forms: Vec<String> = expressions.chain(QUERIES.split(';').map(str::to_owned)).collect();
        self.fill(&forms[number % forms.len()], (number / forms.len() % 3) as u32)
    }

    /// An expression of the rule with this letter.
    pub fn expression(&mut self, rule: char) -> String {
        let depth = self.random.random_range(1..=3);
        self.expand(rule, depth)
    }

    fn expand(&mut self, rule: char, depth: u32) -> String {
        let [leaves, forms] = match rule {
            'N' => NUMBERS,
            'T' => TEXTS,
            'D' => DATES,
            'C' => CONDITIONS,
            _ => [NUMBERS, NUMBERS, TEXTS, TEXTS, DATES, CONDITIONS, CONDITIONS][self.random.random_range(0..7)],
        };
        let form = self.pick(if depth == 0 { leaves } else { forms }, ';');
        self.fill(form, depth.saturating_sub(1))
    }

    fn fill(&mut self, form: &str, depth: u32) -> String {
        let mut pieces = form.split('$');
        let mut sql = pieces.next().unwrap().to_owned();
        for piece in pieces {
            let rule = piece.chars().next().unwrap();
            // SQLite takes any value anywhere.
            let rule = if rule != 'D' && self.random.random_ratio(1, 8) { 'A' } else { rule };
            let depth = if self.random.random_ratio(1, 3) { 0 } else { depth };
            let operand = self.expand(rule, depth);
            sql += &if self.random.random_ratio(1, 2) { format!("({operand})") } else { operand };
            sql += &piece[1..];
        }
        sql
    }

    fn pick<'l>(&mut self, list: &'l str, separator: char) -> &'l str {
        let items: Vec<&str> = list.split(separator).collect();
        items[self.random.random_range(0..items.len())]
    }
}
