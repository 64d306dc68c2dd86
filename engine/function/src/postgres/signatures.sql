-- Writes signatures.txt on PostgreSQL 15: psql -XqAt -f signatures.sql >signatures.txt
-- It leaves out the functions behind operators and casts, those that the binder turns into views, and those with a type that has no stand-in here.
WITH word (oid, word) AS (
    SELECT oid, CASE
        WHEN typname = 'char' THEN '"char"'
        WHEN typname = '_char' THEN 'char[]'
        WHEN typname IN ('pg_snapshot', 'txid_snapshot', 'pg_node_tree', 'regconfig', 'refcursor') THEN 'text'
        WHEN typname IN ('any', 'anyelement') THEN 'any'
        WHEN typname ~ '^_' THEN substr(typname, 2) || '[]'
        ELSE typname::text
    END
    FROM pg_type
    WHERE typnamespace = 11 AND (typname IN ('any', 'anyelement', 'void') OR typtype = 'b' AND typcategory NOT IN ('G', 'Z')
        AND typname !~ '^_?(aclitem|cid|cstring|gtsvector|regcollation|regdictionary|regoper|point|lseg|line|box|path|polygon|circle)'
        OR typname IN ('char', 'pg_node_tree'))
), part AS (
    SELECT p.oid, place, word, coalesce(proargmodes[place], 'i') = 'o' AS is_output, proargnames[place] AS name,
        CASE WHEN proargmodes[place] = 'v' THEN '...' WHEN place > pronargs - pronargdefaults THEN '?' ELSE '' END AS mark
    FROM pg_proc p, unnest(coalesce(proallargtypes, proargtypes::oid[])) WITH ORDINALITY AS given (type, place)
    LEFT JOIN word ON word.oid = type
), signature AS (
    SELECT proname || '('
        || coalesce((SELECT string_agg(CASE mark WHEN '...' THEN rtrim(word, '[]') ELSE word END || mark, ', ' ORDER BY place)
            FROM part WHERE oid = p.oid AND NOT is_output), '')
        || ') -> ' || CASE WHEN proretset THEN 'setof ' ELSE '' END
        || coalesce((SELECT '(' || string_agg(name || ' ' || word, ', ' ORDER BY place) || ')' FROM part WHERE oid = p.oid AND is_output),
            (SELECT word FROM word WHERE oid = prorettype AND word <> 'any')) AS text
    FROM pg_proc p
    WHERE pronamespace = 11 AND prokind = 'f'
        AND oid NOT IN (SELECT oprcode::oid FROM pg_operator UNION SELECT castfunc FROM pg_cast UNION SELECT amproc::oid FROM pg_amproc)
        AND oid NOT IN (SELECT typsend::oid FROM pg_type UNION SELECT aggtransfn::oid FROM pg_aggregate UNION SELECT aggfinalfn::oid FROM pg_aggregate)
        AND proname !~ '^(binary_upgrade_|pg_available_extension|pg_show_all_settings)' AND proname NOT IN (SELECT typname FROM pg_type WHERE typtype = 'b')
        AND NOT EXISTS (SELECT FROM part WHERE oid = p.oid AND word IS NULL)
)
SELECT text FROM signature WHERE text IS NOT NULL ORDER BY text COLLATE "C";
