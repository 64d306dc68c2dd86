SELECT * FROM items ORDER BY id;
SELECT * FROM summary ORDER BY odd;
SELECT id, round(cosine::numeric, 6), product, round(taxi::numeric, 4), longer, numbers, part, bits, later FROM nearest;
SELECT closest('[20,0,0]');
SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'items'::regclass AND attnum > 0 ORDER BY attnum;
SELECT indexdef FROM pg_indexes WHERE indexname LIKE 'by%' ORDER BY indexname;
