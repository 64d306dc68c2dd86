-- Checks as pg_dump writes them
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'rule'::regclass ORDER BY conname
----
conname | pg_get_constraintdef
k01 | CHECK (((i > 0) AND (i < 10)))
k02 | CHECK (((i > 0) AND ((i < 10) OR (s = 3))))
k03 | CHECK ((NOT (i = 5)))
k04 | CHECK ((((v)::text = 'a'::text) OR ((v)::text ~~ 'b%'::text)))
k05 | CHECK ((length(t) > 3))
k06 | CHECK ((length((v)::text) > 3))
k07 | CHECK ((t = ANY (ARRAY['a'::text, 'b'::text])))
k08 | CHECK (((v)::text <> ALL ((ARRAY['a'::character varying, 'b'::character varying])::text[])))
k09 | CHECK ((i = ANY (ARRAY[1, 2, 3])))
k10 | CHECK ((l = ANY (ARRAY[(1)::bigint, (2)::bigint])))
k11 | CHECK ((i = 1))
k12 | CHECK ((((n * (2)::numeric) + (1)::numeric) > (i)::numeric))
k13 | CHECK ((((n + (1)::numeric) * (2)::numeric) > (0)::numeric))
k14 | CHECK ((((i + 1) + 2) = 3))
k15 | CHECK (((i - (s - 2)) = 3))
k16 | CHECK (
CASE
    WHEN (i > 0) THEN (t = 'x'::text)
    ELSE true
END)
k17 | CHECK ((
CASE i
    WHEN 1 THEN 'a'::text
    WHEN 2 THEN 'b'::text
    ELSE NULL::text
END IS NOT NULL))
k18 | CHECK ((COALESCE(t, (v)::text, 'z'::text) <> ''::text))
k19 | CHECK (((d > '2020-01-01'::date) AND (ts <= '2021-01-01 10:00:00'::timestamp without time zone)))
k20 | CHECK ((iv < '1 day'::interval))
k21 | CHECK (((b IS TRUE) OR (b IS NOT NULL)))
k22 | CHECK ((a[1] = 3))
k23 | CHECK (('x'::text = ANY (ta)))
k24 | CHECK (((j ->> 'a'::text) = 'b'::text))
k25 | CHECK (((((j -> 'a'::text) ->> 'b'::text))::integer > 1))
k26 | CHECK ((j @> '{"a": 1}'::jsonb))
k27 | CHECK (((f > (0)::double precision) AND (f < (1.5)::double precision)))
k28 | CHECK ((s > 0))
k29 | CHECK ((l > i))
k30 | CHECK (((t ~ '^a'::text) AND (t !~* 'b'::text)))
k31 | CHECK ((i IS DISTINCT FROM 3))
k32 | CHECK ((c = 'abc'::bpchar))
k33 | CHECK ((("Odd" > 1) AND ("Odd" < 9)))
k34 | CHECK ((EXTRACT(year FROM d) > (2000)::numeric))
k35 | CHECK (((i)::text = t))
k36 | CHECK ((((t)::character varying(3))::text = 'a'::text))
k37 | CHECK (((i < 3) OR (i > 4)))
k38 | CHECK (((- i) < 3))
k39 | CHECK (((t || 'x'::text) = ((v)::text || i)))
k40 | CHECK ((u <> '00000000-0000-0000-0000-000000000000'::uuid))
k41 | CHECK ((round(n, 1) = trunc(n)))
k42 | CHECK (((SUBSTRING(t FROM 1 FOR 2) = 'ab'::text) AND (TRIM(BOTH FROM t) = t) AND (POSITION(('a'::text) IN (t)) > 0)))
k43 | CHECK (b)
k44 | CHECK ((b AND (NOT b)))
k45 | CHECK ((n > '-1.5'::numeric))
k46 | CHECK (((tz AT TIME ZONE 'UTC'::text) > ts))
k47 | CHECK ((lower((v)::text) = (v)::text))
k48 | CHECK ((((ts + iv) > ts) AND ((d + 1) > d) AND ((d - d) > 3)))
k49 | CHECK (((GREATEST(i, 2) > LEAST((s)::integer, 3)) AND (NULLIF(i, 0) > 0)))
k50 | CHECK ((((t = 'a'::text) AND (i > 1)) OR ((t = 'b'::text) AND (i > 2))))

-- Checks as psql shows them
SELECT conname, pg_get_constraintdef(oid, true) FROM pg_constraint WHERE conrelid = 'rule'::regclass ORDER BY conname
----
conname | pg_get_constraintdef
k01 | CHECK (i > 0 AND i < 10)
k02 | CHECK (i > 0 AND (i < 10 OR s = 3))
k03 | CHECK (NOT i = 5)
k04 | CHECK (v::text = 'a'::text OR v::text ~~ 'b%'::text)
k05 | CHECK (length(t) > 3)
k06 | CHECK (length(v::text) > 3)
k07 | CHECK (t = ANY (ARRAY['a'::text, 'b'::text]))
k08 | CHECK (v::text <> ALL (ARRAY['a'::character varying, 'b'::character varying]::text[]))
k09 | CHECK (i = ANY (ARRAY[1, 2, 3]))
k10 | CHECK (l = ANY (ARRAY[1::bigint, 2::bigint]))
k11 | CHECK (i = 1)
k12 | CHECK ((n * 2::numeric + 1::numeric) > i::numeric)
k13 | CHECK (((n + 1::numeric) * 2::numeric) > 0::numeric)
k14 | CHECK ((i + 1 + 2) = 3)
k15 | CHECK ((i - (s - 2)) = 3)
k16 | CHECK (
CASE
    WHEN i > 0 THEN t = 'x'::text
    ELSE true
END)
k17 | CHECK (
CASE i
    WHEN 1 THEN 'a'::text
    WHEN 2 THEN 'b'::text
    ELSE NULL::text
END IS NOT NULL)
k18 | CHECK (COALESCE(t, v::text, 'z'::text) <> ''::text)
k19 | CHECK (d > '2020-01-01'::date AND ts <= '2021-01-01 10:00:00'::timestamp without time zone)
k20 | CHECK (iv < '1 day'::interval)
k21 | CHECK (b IS TRUE OR b IS NOT NULL)
k22 | CHECK (a[1] = 3)
k23 | CHECK ('x'::text = ANY (ta))
k24 | CHECK ((j ->> 'a'::text) = 'b'::text)
k25 | CHECK ((((j -> 'a'::text) ->> 'b'::text)::integer) > 1)
k26 | CHECK (j @> '{"a": 1}'::jsonb)
k27 | CHECK (f > 0::double precision AND f < 1.5::double precision)
k28 | CHECK (s > 0)
k29 | CHECK (l > i)
k30 | CHECK (t ~ '^a'::text AND t !~* 'b'::text)
k31 | CHECK (i IS DISTINCT FROM 3)
k32 | CHECK (c = 'abc'::bpchar)
k33 | CHECK ("Odd" > 1 AND "Odd" < 9)
k34 | CHECK (EXTRACT(year FROM d) > 2000::numeric)
k35 | CHECK (i::text = t)
k36 | CHECK (t::character varying(3)::text = 'a'::text)
k37 | CHECK (i < 3 OR i > 4)
k38 | CHECK ((- i) < 3)
k39 | CHECK ((t || 'x'::text) = (v::text || i))
k40 | CHECK (u <> '00000000-0000-0000-0000-000000000000'::uuid)
k41 | CHECK (round(n, 1) = trunc(n))
k42 | CHECK (SUBSTRING(t FROM 1 FOR 2) = 'ab'::text AND TRIM(BOTH FROM t) = t AND POSITION(('a'::text) IN (t)) > 0)
k43 | CHECK (b)
k44 | CHECK (b AND NOT b)
k45 | CHECK (n > '-1.5'::numeric)
k46 | CHECK ((tz AT TIME ZONE 'UTC'::text) > ts)
k47 | CHECK (lower(v::text) = v::text)
k48 | CHECK ((ts + iv) > ts AND (d + 1) > d AND (d - d) > 3)
k49 | CHECK (GREATEST(i, 2) > LEAST(s::integer, 3) AND NULLIF(i, 0) > 0)
k50 | CHECK (t = 'a'::text AND i > 1 OR t = 'b'::text AND i > 2)

-- The columns that they are about
SELECT conname, conkey FROM pg_constraint WHERE conrelid = 'rule'::regclass ORDER BY conname
----
conname | conkey
k01 | {1}
k02 | {1,2}
k03 | {1}
k04 | {7}
k05 | {6}
k06 | {7}
k07 | {6}
k08 | {7}
k09 | {1}
k10 | {3}
k11 | {1}
k12 | {4,1}
k13 | {4}
k14 | {1}
k15 | {1,2}
k16 | {1,6}
k17 | {1}
k18 | {6,7}
k19 | {9,10}
k20 | {12}
k21 | {13}
k22 | {14}
k23 | {15}
k24 | {16}
k25 | {16}
k26 | {16}
k27 | {5}
k28 | {2}
k29 | {3,1}
k30 | {6}
k31 | {1}
k32 | {8}
k33 | {18}
k34 | {9}
k35 | {1,6}
k36 | {6}
k37 | {1}
k38 | {1}
k39 | {6,7,1}
k40 | {17}
k41 | {4}
k42 | {6}
k43 | {13}
k44 | {13}
k45 | {4}
k46 | {11,10}
k47 | {7}
k48 | {10,12,9}
k49 | {1,2}
k50 | {6,1}

-- Defaults
SELECT a.attname, pg_get_expr(d.adbin, d.adrelid), pg_get_expr(d.adbin, d.adrelid, true) FROM pg_attrdef d JOIN pg_attribute a ON a.attrelid = d.adrelid AND a.attnum = d.adnum WHERE d.adrelid = 'rule'::regclass ORDER BY d.adnum
----
attname | pg_get_expr | pg_get_expr
d1 | '-5'::integer | '-5'::integer
d2 | 1.50 | 1.50
d3 | '7'::numeric | '7'::numeric
d4 | '3000000000'::bigint | '3000000000'::bigint
d5 | ('it''s'::text || ' x'::text) | 'it''s'::text || ' x'::text
d6 | CURRENT_DATE | CURRENT_DATE
d7 | CURRENT_TIMESTAMP | CURRENT_TIMESTAMP
d8 | upper('a'::text) | upper('a'::text)
d9 | (1 = 1) | 1 = 1
d10 | ARRAY[1, 2] | ARRAY[1, 2]
d12 | '01:00:00'::interval | '01:00:00'::interval
d13 | 0.5 | 0.5
d14 | '{"a": 1}'::jsonb | '{"a": 1}'::jsonb
d15 | CURRENT_USER | CURRENT_USER
d16 | 3 | 3
d17 | 'ab'::character varying(5) | 'ab'::character varying(5)
d18 | (now() + '1 day'::interval) | now() + '1 day'::interval
d19 | ((1 + 2) * 3) | (1 + 2) * 3
d20 | 'a\b'::text | 'a\b'::text
d21 | 5 | 5
d22 | 1 | 1
