-- Errors of COPY say where the data are to blame.
CREATE TABLE t (a int NOT NULL, b varchar(3), c int CHECK (c > 0), u int UNIQUE)
----
CREATE TABLE

COPY t FROM STDIN
<<
1	\N	\N	1
2	abcd	\N	2
----
ERROR 22001: value too long for type character varying(3)
CONTEXT: COPY t, line 2, column b: "abcd"

COPY t FROM STDIN
<<
1	\N	\N	1
2
----
ERROR 22P04: missing data for column "b"
CONTEXT: COPY t, line 2: "2"

COPY t FROM STDIN
<<
1	\N	\N	1
2	\N	\N	2	3
----
ERROR 22P04: extra data after last expected column
CONTEXT: COPY t, line 2: "2	\N	\N	2	3"

COPY t FROM STDIN
<<
1	\N	\N	1
\N	\N	\N	2
----
ERROR 23502: null value in column "a" of relation "t" violates not-null constraint
DETAIL: Failing row contains (null, null, null, 2).
CONTEXT: COPY t, line 2: "\N	\N	\N	2"

COPY t FROM STDIN
<<
1	x	0	1
----
ERROR 23514: new row for relation "t" violates check constraint "t_c_check"
DETAIL: Failing row contains (1, x, 0, 1).
CONTEXT: COPY t, line 1: "1	x	0	1"

COPY t FROM STDIN
<<
1	\N	\N	1
1	\N	\N	1
----
ERROR 23505: duplicate key value violates unique constraint "t_u_key"
DETAIL: Key (u)=(1) already exists.
CONTEXT: COPY t, line 2

COPY t FROM STDIN WITH (FORMAT csv, HEADER)
<<
a,b,c,u
1,x,y,2
----
ERROR 22P02: invalid input syntax for type integer: "y"
CONTEXT: COPY t, line 2, column c: "y"
