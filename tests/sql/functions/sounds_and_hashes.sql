CREATE EXTENSION fuzzystrmatch
----
CREATE EXTENSION

CREATE EXTENSION pgcrypto
----
CREATE EXTENSION

SELECT w, soundex(w), difference(w, 'Ann'), metaphone(w, 6), dmetaphone(w), dmetaphone_alt(w) FROM unnest('{Anne,Ashcraft,Thompson,Schmidt,"San Jose",Knight,Xavier,laugh,Czerny,cabrillo,thumb,"","1-2",Müller,Fritch,cyan}'::text[]) w
----
w | soundex | difference | metaphone | dmetaphone | dmetaphone_alt
Anne | A500 | 4 | AN | AN | AN
Ashcraft | A226 | 1 | AXKRFT | AXKR | AXKR
Thompson | T512 | 1 | 0MPSN | TMPS | TMPS
Schmidt | S530 | 2 | SKMTT | XMT | SMT
San Jose | S522 | 1 | SNJS | SNHS | SNHS
Knight | K523 | 1 | NFT | NT | NT
Xavier | X160 | 1 | SFR | SF | SFR
laugh | L200 | 2 | LF | LF | LF
Czerny | C650 | 1 | KSRN | SRN | XRN
cabrillo | C164 | 0 | KBRL | KPRL | KPR
thumb | T510 | 2 | 0M | 0M | TM
 |  | 0 |  |  |
1-2 |  | 0 |  |  |
Müller | M460 | 1 | MLR | MLR | MLR
Fritch | F632 | 0 | FRTX | FRX | FRX
cyan | C500 | 3 | SYN | SN | SN
SELECT 16

SELECT levenshtein('kitten', 'sitting'), levenshtein('GUMBO', 'GAMBOL', 2, 1, 1), levenshtein('äb', '', 1, 5, 1), levenshtein_less_equal('extensive', 'exhaustive', 2), levenshtein_less_equal('extensive', 'exhaustive', 1, 1, 3, 9)
----
levenshtein | levenshtein | levenshtein | levenshtein_less_equal | levenshtein_less_equal
3 | 3 | 10 | 3 | 7
SELECT 1

SELECT levenshtein(repeat('a', 256), 'a')
----
ERROR 22023: levenshtein argument exceeds the maximum length of 255 characters

SELECT metaphone('a', 0)
----
ERROR 2200F: output cannot be empty string

SELECT metaphone('a', 256)
----
ERROR 22023: output exceeds the maximum length of 255 bytes

SELECT crypt(p, '$2a$04$abcdefghijklmnopqrstuv'), crypt(p, '$1$saltsaltmore') FROM unnest(ARRAY['', 'secret', 'pässword', repeat('x', 71), repeat('x', 72), repeat('x', 100)]) p
----
crypt | crypt
$2a$04$abcdefghijklmnopqrstuubyCG3zY1GIXMyxfivm.ClDiInHzxjiq | $1$saltsalt$5Jhcit4zN9UlGiA0txPkO0
$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW | $1$saltsalt$9xy1btjgzLYfb7hivXtC//
$2a$04$abcdefghijklmnopqrstuum174eFeoTj0DHmtuueFaS3Wde4P7wHG | $1$saltsalt$QgbQ7EUpcKNQTLgSVL4qr/
$2a$04$abcdefghijklmnopqrstuu.gc7UY/21CSNJGJg21jJzx9QiOpJ9bO | $1$saltsalt$9I0/xzjab2Ox0RO3Tstv3/
$2a$04$abcdefghijklmnopqrstuubzadhGtS2zEF.gu0yd0opP6cVzb.e0i | $1$saltsalt$awYczaEr.j9emfGHjeK5f.
$2a$04$abcdefghijklmnopqrstuubzadhGtS2zEF.gu0yd0opP6cVzb.e0i | $1$saltsalt$AomvFEJYtItwDZI8JetzY0
SELECT 6

SELECT crypt('a', '$1$'), crypt('a', '$1$s$rest'), crypt('a', '$2x$04$......................')
----
crypt | crypt | crypt
$1$$Ij31LCAysPM23KuPlm1wA/ | $1$s$TnTS2d.76xCjLeeIhMx3L0 | $2x$04$......................ab4uk7zdS0i/IlhKXBIf8klDpk4gLJu
SELECT 1

SELECT left(hash, 3), length(hash), crypt('right', hash) = hash, crypt('wrong', hash) = hash FROM unnest('{bf,MD5}'::text[]) kind, crypt('right', gen_salt(kind)) hash
----
left | length | ?column? | ?column?
$2a | 60 | t | f
$1$ | 34 | t | f
SELECT 2

SELECT left(gen_salt('bf'), 7), left(gen_salt('bf', 12), 7), length(gen_salt('bf')), gen_salt('bf') = gen_salt('bf')
----
left | left | length | ?column?
$2a$06$ | $2a$12$ | 29 | f
SELECT 1

SELECT gen_salt('bf', 3)
----
ERROR 22023: gen_salt: Incorrect number of rounds

SELECT gen_salt('rot13')
----
ERROR 22023: gen_salt: Unknown salt algorithm

SELECT crypt('a', '')
----
ERROR 22023: invalid salt

SELECT crypt('a', '$2a$04$short')
----
ERROR 22023: invalid salt

SELECT crypt('a', '$2a$32$......................')
----
ERROR 22023: invalid salt

-- A cancel ends the rounds.
SET statement_timeout = 50
----
SET

-- This cost would take days.
SELECT crypt('a', gen_salt('bf', 31))
----
ERROR 57014: canceling statement due to statement timeout

RESET statement_timeout
----
RESET

-- differs: Quorate has no DES.
SELECT gen_salt('des') IS NULL
----
ERROR 0A000: password hashes with DES are not supported
HINT: Use gen_salt('bf').
---- PostgreSQL
?column?  [16]
f
SELECT 1

-- differs: PostgreSQL takes the prefixes of other bcrypt libraries for a salt of DES.
SELECT crypt('secret', '$2y$04$abcdefghijklmnopqrstuv')
----
crypt
$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW
SELECT 1
---- PostgreSQL
crypt  [25]
$22XjkTaaGJ1Y
SELECT 1

SELECT gen_salt('md5', 5)
----
ERROR 22023: gen_salt: Incorrect number of rounds
