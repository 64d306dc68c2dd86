-- One statement on each line. @ stands for `vector`, and then for `halfvec`.
SELECT '[1,2,3]'::@, ' [ 1 , -2.5 ,+3 ] '::@, '[1.,.5,1e2,1E-2]'::@, E'\t[\n1\r]\f'::@
SELECT '[1.23456789,0.1,1e-5,0.0001,65504,2.00390625,1e-46,6e-8,2.9e-8,3e-8]'::@
SELECT '[1e6,999999.9,1e7,33554448,1048576.25,3.4028235e38,1e-45,1.17549435e-38]'::@
SELECT '[65519]'::@
SELECT '[65520]'::@
SELECT '[4e38]'::@
SELECT '[-4e38]'::@
SELECT '[NaN]'::@
SELECT '[1,Infinity]'::@
SELECT '[-inf]'::@
SELECT ''::@
SELECT '['::@
SELECT '[]'::@
SELECT '[ ]'::@
SELECT '[,'::@
SELECT '[1,]'::@
SELECT '[1,,2]'::@
SELECT '[1 2]'::@
SELECT '[1a]'::@
SELECT '[1é]'::@
SELECT '[1'::@
SELECT '[1,2]3'::@
SELECT '{1,2}'::@
SELECT '[1,2]'::@(2), pg_typeof('[1]'::@), '{"[1,2]",NULL}'::@(2)[]
SELECT '[1,2]'::@(3)
SELECT '{"[1,2]"}'::@(3)[]
SELECT '[1,2]'::@::@(1)
SELECT '[1]'::@(0)
SELECT '[1]'::@(16001)
SELECT '[1]'::@(1, 2)
SELECT vector_dims(array_fill(1, ARRAY[16000])::@)
SELECT array_fill(1, ARRAY[16001])::@
SELECT ('[' || repeat('1,', 16000) || '1]')::@
SELECT array_fill(1, ARRAY[16000])::@ || '[1]'
SELECT ARRAY[1,2]::@, ARRAY[1.5,2]::@, ARRAY[0.1::real]::@, ARRAY[0.1::float8, 1e-60]::@, '[0:1]={1,2}'::int[]::@
SELECT ARRAY[1,2]::@(3)
SELECT ARRAY[70000]::@
SELECT ARRAY[4e38::float8]::@
SELECT ARRAY['NaN'::real]::@
SELECT ARRAY['NaN'::numeric]::@
SELECT ARRAY[1,NULL]::@
SELECT ARRAY[[1]]::@
SELECT '{}'::real[]::@
SELECT ARRAY[1::int8]::@
SELECT '[1,2.5]'::@::real[], '[1]'::@::text, '[1]'::text::@, '[1]'::varchar::@(1), @('[1]'), to_json('[1,2]'::@)
SELECT '[1]'::@::float8[]
SELECT '[0.1,1e-8]'::@::halfvec::vector, '[0.1]'::@::vector(1)::halfvec(1)
SELECT '[70000]'::vector::@
SELECT '[1,2]'::@::halfvec(3)
SELECT @('[1]'::@, 1, true), array_to_@(ARRAY[1], -1, false), @_to_float4('[1]', 0, true), @_send('[1,-2]')
SELECT array_to_@(ARRAY[1], 2, false)
SELECT '[1,2]'::@ + '[3,4]', '[1,2]'::@ - '[3,5]', '[1,2]'::@ * '[3,4]', '[1]'::@ || '[2,3]', '[1]'::@ + '[1]'::halfvec
SELECT '[1,2]'::@ + '[3]'
SELECT '[3e38]'::vector + '[3e38]'
SELECT '[-65000]'::@ - '[65000]'
SELECT '[1e37]'::vector * '[1e37]'
SELECT '[1e-37]'::vector * '[1e-37]'
SELECT '[1e-7]'::@ * '[1e-7]'
SELECT '[1]'::@ * 2
SELECT a, b, a < b, a <= b, a = b, a <> b, a >= b, a > b, @_cmp(a, b) FROM unnest('{[-1],[0],[1],"[1,-1]","[1,2]",[2]}'::@[]) a, unnest('{[0],[1],"[1,2]"}'::@[]) b ORDER BY a, b DESC
SELECT @_lt(a, b), @_le(a, b), @_eq(a, b), @_ne(a, b), @_ge(a, b), @_gt(a, b) FROM (SELECT '[1]'::@ a, '[2]'::@ b) s
SELECT '[-0]'::@ = '[0]', '[1]'::@ = '[1]'::halfvec, '[1]'::@ IN ('[2]', '[1]'), greatest('[1]'::@, '[2]'), coalesce(NULL::@, '[1]'::halfvec)
SELECT count(DISTINCT v) FROM unnest('{[0],[-0],[1],[1],NULL}'::@[]) v
SELECT v, count(*) FROM unnest('{[2],[-1],[2],NULL}'::@[]) v GROUP BY v ORDER BY v
SELECT a <-> b, a <#> b, a <=> b, a <+> b, l2_distance(a, b), inner_product(a, b), cosine_distance(a, b), l1_distance(a, b) FROM unnest('{"[0,0]","[3,4]","[-3,-4]",NULL}'::@[]) a, unnest('{"[0,0]","[3,4]","[4,-3]"}'::@[]) b ORDER BY a, b
SELECT @_l2_squared_distance('[0,0]', '[3,4]'), @_negative_inner_product('[1,2]', '[3,4]'), @_spherical_distance('[1,0]', '[0,1]'), @_spherical_distance('[2]', '[2]')
SELECT a <-> b, a <#> a, a <=> a, a <+> b, vector_norm(a), l2_normalize(a) FROM (SELECT '[3e38]'::vector a, '[-3e38]'::vector b) s
SELECT '[1,2]'::@ <-> '[3]'
SELECT '[1]'::@ <=> '[3,4]'
SELECT '[1]'::@ <-> ARRAY[1]
SELECT 1 - ('[1,0]'::@ <=> '[1,0]'), '[1]'::@ <-> '[2]' < 2, '[1]'::@ + '[1]' <-> '[5]', '[1]'::@ OPERATOR(public.<#>) '[2]'
SELECT vector_dims('[1,2]'::@), vector_norm('[3,4]'), l2_norm('[3,4]'::halfvec), l2_normalize('[3,4]'::@), l2_normalize('[0,0]'::@), l2_normalize('[6e-8]'::@)
SELECT binary_quantize('[1,0,-1,0.1,2,3,-4,5,6]'::@), binary_quantize('[1,0]'::@)::bit(2)
SELECT s, n, subvector('[1,2,3,4]'::@, s, n) FROM (VALUES (1, 2), (3, 9), (-1, 3), (4, 1), (2, 2147483647), (-2147483644, 2147483647)) t (s, n)
SELECT subvector('[1,2]'::@, 1, 0)
SELECT subvector('[1,2]'::@, 2, -1)
SELECT subvector('[1,2]'::@, -1, 2)
SELECT subvector('[1,2]'::@, 3, 1)
SELECT subvector('[1,2]'::@, 2147483647, 10)
SELECT avg(v), sum(v), public.avg(v), public.sum(DISTINCT v), array_agg(v) FROM unnest('{"[1,2]","[2,5]","[2,5]",NULL}'::@[]) v
SELECT avg(v), sum(v) FROM unnest('{}'::@[]) v
SELECT avg(v) OVER w, sum(v) OVER w FROM unnest('{[1],[2],[4]}'::@[]) v WINDOW w AS (ORDER BY v ROWS 1 PRECEDING)
SELECT avg(v) FROM unnest('{"[1,2]",[2]}'::@[]) v
SELECT sum(v) FROM unnest('{"[1,2]",[2]}'::@[]) v
SELECT avg(v) FROM unnest('{[65000],[65000]}'::@[]) v
SELECT sum(v) FROM unnest('{[65000],[65000]}'::@[]) v
SELECT max(v) FROM unnest('{[1]}'::@[]) v
SELECT @_accum('{0}', '[1,2]'), @_accum('{1,1,2}', '[1,2]'), @_combine('{1,2}', '{2,3}'), @_combine('{0}', '{1,3}'), @_avg('{2,3,4}'), @_avg('{0}')
SELECT @_accum('{1,1}', '[1,2]')
SELECT @_combine('{1,1}', '{1,1,1}')
SELECT a <~> b, a <%> b, hamming_distance(a, b), jaccard_distance(a, b) FROM unnest('{000,101,111}'::bit(3)[]) a, unnest('{000,110}'::varbit[]) b ORDER BY a, b
SELECT hamming_distance('', ''), jaccard_distance('', ''), '11' <~> B'10'
SELECT B'1' <~> B'10'
SELECT jaccard_distance('1', '10')
SELECT p.oid::regprocedure::text, prorettype::regtype::text, prokind, proisstrict, provolatile FROM pg_proc p WHERE pronamespace = 'public'::regnamespace AND p.oid::regprocedure::text !~ 'sparsevec|internal|cstring|_out\(|l2_norm\(vector' ORDER BY p.oid::regprocedure::text COLLATE "C"
SELECT o.oid::regoperator::text, oprcode::regprocedure::text, oprresult::regtype::text FROM pg_operator o WHERE oprnamespace = 'public'::regnamespace AND o.oid::regoperator::text !~ 'sparsevec' ORDER BY o.oid::regoperator::text COLLATE "C"
SELECT castsource::regtype::text, casttarget::regtype::text, castfunc::regprocedure::text, castcontext FROM pg_cast WHERE '@'::regtype IN (castsource, casttarget) AND castfunc::regproc::text !~ 'sparsevec' ORDER BY castfunc::regprocedure::text COLLATE "C"
SELECT aggtransfn::text, aggfinalfn::text, aggcombinefn::text, aggtranstype::regtype::text, agginitval FROM pg_aggregate WHERE aggfnoid IN ('avg(@)'::regprocedure, 'sum(@)'::regprocedure) ORDER BY agginitval
SELECT typname, typlen, typtype, typcategory, typarray::regtype::text, format_type(oid, 3) FROM pg_type WHERE typname = '@'
