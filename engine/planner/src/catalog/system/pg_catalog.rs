//! The tables and views of `pg_catalog` as PostgreSQL 15 has them: name, OID, kind, then `column:type`.
//!
//! Types that we do not have are given as the text they print as. The executor makes the rows in this order.

pub(super) const TABLES: &[&str] = &[
    "pg_aggregate 2600 r \
     aggfnoid:regproc aggkind:char aggnumdirectargs:int2 aggtransfn:regproc aggfinalfn:regproc \
     aggcombinefn:regproc aggserialfn:regproc aggdeserialfn:regproc aggmtransfn:regproc aggminvtransfn:regproc \
     aggmfinalfn:regproc aggfinalextra:bool aggmfinalextra:bool aggfinalmodify:char aggmfinalmodify:char \
     aggsortop:oid aggtranstype:oid aggtransspace:int4 aggmtranstype:oid aggmtransspace:int4 agginitval:text \
     aggminitval:text",
    "pg_am 2601 r \
     oid:oid amname:name amhandler:regproc amtype:char",
    "pg_amop 2602 r \
     oid:oid amopfamily:oid amoplefttype:oid amoprighttype:oid amopstrategy:int2 amoppurpose:char amopopr:oid \
     amopmethod:oid amopsortfamily:oid",
    "pg_amproc 2603 r \
     oid:oid amprocfamily:oid amproclefttype:oid amprocrighttype:oid amprocnum:int2 amproc:regproc",
    "pg_attrdef 2604 r \
     oid:oid adrelid:oid adnum:int2 adbin:text",
    "pg_attribute 1249 r \
     attrelid:oid attname:name atttypid:oid attstattarget:int4 attlen:int2 attnum:int2 attndims:int4 \
     attcacheoff:int4 atttypmod:int4 attbyval:bool attalign:char attstorage:char attcompression:char \
     attnotnull:bool atthasdef:bool atthasmissing:bool attidentity:char attgenerated:char attisdropped:bool \
     attislocal:bool attinhcount:int4 attcollation:oid attacl:text[] attoptions:text[] attfdwoptions:text[] \
     attmissingval:text",
    "pg_auth_members 1261 r \
     roleid:oid member:oid grantor:oid admin_option:bool",
    "pg_authid 1260 r \
     oid:oid rolname:name rolsuper:bool rolinherit:bool rolcreaterole:bool rolcreatedb:bool rolcanlogin:bool \
     rolreplication:bool rolbypassrls:bool rolconnlimit:int4 rolpassword:text rolvaliduntil:timestamptz",
    "pg_available_extension_versions 12300 v \
     name:name version:text installed:bool superuser:bool trusted:bool relocatable:bool schema:name requires:name[] \
     comment:text",
    "pg_available_extensions 12008 v \
     name:name default_version:text installed_version:text comment:text",
    "pg_cast 2605 r \
     oid:oid castsource:oid casttarget:oid castfunc:oid castcontext:char castmethod:char",
    "pg_class 1259 r \
     oid:oid relname:name relnamespace:oid reltype:oid reloftype:oid relowner:oid relam:oid relfilenode:oid \
     reltablespace:oid relpages:int4 reltuples:float4 relallvisible:int4 reltoastrelid:oid relhasindex:bool \
     relisshared:bool relpersistence:char relkind:char relnatts:int2 relchecks:int2 relhasrules:bool \
     relhastriggers:bool relhassubclass:bool relrowsecurity:bool relforcerowsecurity:bool relispopulated:bool \
     relreplident:char relispartition:bool relrewrite:oid relfrozenxid:xid relminmxid:xid relacl:text[] \
     reloptions:text[] relpartbound:text",
    "pg_collation 3456 r \
     oid:oid collname:name collnamespace:oid collowner:oid collprovider:char collisdeterministic:bool \
     collencoding:int4 collcollate:text collctype:text colliculocale:text collversion:text",
    "pg_constraint 2606 r \
     oid:oid conname:name connamespace:oid contype:char condeferrable:bool condeferred:bool convalidated:bool \
     conrelid:oid contypid:oid conindid:oid conparentid:oid confrelid:oid confupdtype:char confdeltype:char \
     confmatchtype:char conislocal:bool coninhcount:int4 connoinherit:bool conkey:int2[] confkey:int2[] \
     conpfeqop:oid[] conppeqop:oid[] conffeqop:oid[] confdelsetcols:int2[] conexclop:oid[] conbin:text",
    "pg_conversion 2607 r \
     oid:oid conname:name connamespace:oid conowner:oid conforencoding:int4 contoencoding:int4 conproc:regproc \
     condefault:bool",
    "pg_cursors 12014 v \
     name:text statement:text is_holdable:bool is_binary:bool is_scrollable:bool creation_time:timestamptz",
    "pg_database 1262 r \
     oid:oid datname:name datdba:oid encoding:int4 datlocprovider:char datistemplate:bool datallowconn:bool \
     datconnlimit:int4 datfrozenxid:xid datminmxid:xid dattablespace:oid datcollate:text datctype:text \
     daticulocale:text datcollversion:text datacl:text[]",
    "pg_db_role_setting 2964 r \
     setdatabase:oid setrole:oid setconfig:text[]",
    "pg_default_acl 826 r \
     oid:oid defaclrole:oid defaclnamespace:oid defaclobjtype:char defaclacl:text[]",
    "pg_depend 2608 r \
     classid:oid objid:oid objsubid:int4 refclassid:oid refobjid:oid refobjsubid:int4 deptype:char",
    "pg_description 2609 r \
     objoid:oid classoid:oid objsubid:int4 description:text",
    "pg_enum 3501 r \
     oid:oid enumtypid:oid enumsortorder:float4 enumlabel:name",
    "pg_event_trigger 3466 r \
     oid:oid evtname:name evtevent:name evtowner:oid evtfoid:oid evtenabled:char evttags:text[]",
    "pg_extension 3079 r \
     oid:oid extname:name extowner:oid extnamespace:oid extrelocatable:bool extversion:text extconfig:oid[] \
     extcondition:text[]",
    "pg_file_settings 12301 v \
     sourcefile:text sourceline:int4 seqno:int4 name:text setting:text applied:bool error:text",
    "pg_foreign_data_wrapper 2328 r \
     oid:oid fdwname:name fdwowner:oid fdwhandler:oid fdwvalidator:oid fdwacl:text[] fdwoptions:text[]",
    "pg_foreign_server 1417 r \
     oid:oid srvname:name srvowner:oid srvfdw:oid srvtype:text srvversion:text srvacl:text[] srvoptions:text[]",
    "pg_foreign_table 3118 r \
     ftrelid:oid ftserver:oid ftoptions:text[]",
    "pg_group 12026 v \
     groname:name grosysid:oid grolist:oid[]",
    "pg_hba_file_rules 12332 v \
     line_number:int4 type:text database:text[] user_name:text[] address:text netmask:text auth_method:text \
     options:text[] error:text",
    "pg_ident_file_mappings 12302 v \
     line_number:int4 map_name:text sys_name:text pg_username:text error:text",
    "pg_index 2610 r \
     indexrelid:oid indrelid:oid indnatts:int2 indnkeyatts:int2 indisunique:bool indnullsnotdistinct:bool \
     indisprimary:bool indisexclusion:bool indimmediate:bool indisclustered:bool indisvalid:bool indcheckxmin:bool \
     indisready:bool indislive:bool indisreplident:bool indkey:int2vector indcollation:oidvector indclass:oidvector \
     indoption:int2vector indexprs:text indpred:text",
    "pg_indexes 12028 v \
     schemaname:name tablename:name indexname:name tablespace:name indexdef:text",
    "pg_inherits 2611 r \
     inhrelid:oid inhparent:oid inhseqno:int4 inhdetachpending:bool",
    "pg_init_privs 3394 r \
     objoid:oid classoid:oid objsubid:int4 privtype:char initprivs:text[]",
    "pg_language 2612 r \
     oid:oid lanname:name lanowner:oid lanispl:bool lanpltrusted:bool lanplcallfoid:oid laninline:oid \
     lanvalidator:oid lanacl:text[]",
    "pg_largeobject 2613 r \
     loid:oid pageno:int4 data:bytea",
    "pg_largeobject_metadata 2995 r \
     oid:oid lomowner:oid lomacl:text[]",
    "pg_locks 12033 v \
     locktype:text database:oid relation:oid page:int4 tuple:int2 virtualxid:text transactionid:xid classid:oid \
     objid:oid objsubid:int2 virtualtransaction:text pid:int4 mode:text granted:bool fastpath:bool \
     waitstart:timestamptz",
    "pg_matviews 12034 v \
     schemaname:name matviewname:name matviewowner:name tablespace:name hasindexes:bool ispopulated:bool \
     definition:text",
    "pg_namespace 2615 r \
     oid:oid nspname:name nspowner:oid nspacl:text[]",
    "pg_opclass 2616 r \
     oid:oid opcmethod:oid opcname:name opcnamespace:oid opcowner:oid opcfamily:oid opcintype:oid opcdefault:bool \
     opckeytype:oid",
    "pg_operator 2617 r \
     oid:oid oprname:name oprnamespace:oid oprowner:oid oprkind:char oprcanmerge:bool oprcanhash:bool oprleft:oid \
     oprright:oid oprresult:oid oprcom:oid oprnegate:oid oprcode:regproc oprrest:regproc oprjoin:regproc",
    "pg_opfamily 2753 r \
     oid:oid opfmethod:oid opfname:name opfnamespace:oid opfowner:oid",
    "pg_parameter_acl 6243 r \
     oid:oid parname:text paracl:text[]",
    "pg_partitioned_table 3350 r \
     partrelid:oid partstrat:char partnatts:int2 partdefid:oid partattrs:int2vector partclass:oidvector \
     partcollation:oidvector partexprs:text",
    "pg_policies 12040 v \
     schemaname:name tablename:name policyname:name permissive:text roles:name[] cmd:text qual:text with_check:text",
    "pg_policy 3256 r \
     oid:oid polname:name polrelid:oid polcmd:char polpermissive:bool polroles:oid[] polqual:text \
     polwithcheck:text",
    "pg_prepared_statements 12042 v \
     name:text statement:text prepare_time:timestamptz parameter_types:regtype[] from_sql:bool generic_plans:int8 \
     custom_plans:int8",
    "pg_prepared_xacts 12043 v \
     transaction:xid gid:text prepared:timestamptz owner:name database:name",
    "pg_proc 1255 r \
     oid:oid proname:name pronamespace:oid proowner:oid prolang:oid procost:float4 prorows:float4 provariadic:oid \
     prosupport:regproc prokind:char prosecdef:bool proleakproof:bool proisstrict:bool proretset:bool \
     provolatile:char proparallel:char pronargs:int2 pronargdefaults:int2 prorettype:oid proargtypes:oidvector \
     proallargtypes:oid[] proargmodes:char[] proargnames:text[] proargdefaults:text protrftypes:oid[] prosrc:text \
     probin:text prosqlbody:text proconfig:text[] proacl:text[]",
    "pg_publication 6104 r \
     oid:oid pubname:name pubowner:oid puballtables:bool pubinsert:bool pubupdate:bool pubdelete:bool \
     pubtruncate:bool pubviaroot:bool",
    "pg_publication_namespace 6237 r \
     oid:oid pnpubid:oid pnnspid:oid",
    "pg_publication_rel 6106 r \
     oid:oid prpubid:oid prrelid:oid prqual:text prattrs:int2vector",
    "pg_publication_tables 12048 v \
     pubname:name schemaname:name tablename:name attnames:name[] rowfilter:text",
    "pg_range 3541 r \
     rngtypid:oid rngsubtype:oid rngmultitypid:oid rngcollation:oid rngsubopc:oid rngcanonical:regproc \
     rngsubdiff:regproc",
    "pg_replication_origin 6000 r \
     roident:oid roname:text",
    "pg_replication_origin_status 12303 v \
     local_id:oid external_id:text remote_lsn:pg_lsn local_lsn:pg_lsn",
    "pg_replication_slots 12050 v \
     slot_name:name plugin:name slot_type:text datoid:oid database:name temporary:bool active:bool active_pid:int4 \
     xmin:xid catalog_xmin:xid restart_lsn:pg_lsn confirmed_flush_lsn:pg_lsn wal_status:text safe_wal_size:int8 \
     two_phase:bool",
    "pg_rewrite 2618 r \
     oid:oid rulename:name ev_class:oid ev_type:char ev_enabled:char is_instead:bool ev_qual:text \
     ev_action:text",
    "pg_roles 12052 v \
     rolname:name rolsuper:bool rolinherit:bool rolcreaterole:bool rolcreatedb:bool rolcanlogin:bool \
     rolreplication:bool rolconnlimit:int4 rolpassword:text rolvaliduntil:timestamptz rolbypassrls:bool \
     rolconfig:text[] oid:oid",
    "pg_rules 12053 v \
     schemaname:name tablename:name rulename:name definition:text",
    "pg_seclabel 3596 r \
     objoid:oid classoid:oid objsubid:int4 provider:text label:text",
    "pg_seclabels 12055 v \
     objoid:oid classoid:oid objsubid:int4 objtype:text objnamespace:oid objname:text provider:text label:text",
    "pg_sequence 2224 r \
     seqrelid:oid seqtypid:oid seqstart:int8 seqincrement:int8 seqmax:int8 seqmin:int8 seqcache:int8 seqcycle:bool",
    "pg_sequences 12057 v \
     schemaname:name sequencename:name sequenceowner:name data_type:regtype start_value:int8 min_value:int8 \
     max_value:int8 increment_by:int8 cycle:bool cache_size:int8 last_value:int8",
    "pg_settings 12058 v \
     name:text setting:text unit:text category:text short_desc:text extra_desc:text context:text vartype:text \
     source:text min_val:text max_val:text enumvals:text[] boot_val:text reset_val:text sourcefile:text \
     sourceline:int4 pending_restart:bool",
    "pg_shadow 12059 v \
     usename:name usesysid:oid usecreatedb:bool usesuper:bool userepl:bool usebypassrls:bool passwd:text \
     valuntil:timestamptz useconfig:text[]",
    "pg_shseclabel 3592 r \
     objoid:oid classoid:oid provider:text label:text",
    "pg_shdepend 1214 r \
     dbid:oid classid:oid objid:oid objsubid:int4 refclassid:oid refobjid:oid deptype:char",
    "pg_shdescription 2396 r \
     objoid:oid classoid:oid description:text",
    "pg_stat_activity 12062 v \
     datid:oid datname:name pid:int4 leader_pid:int4 usesysid:oid usename:name application_name:text \
     client_addr:text client_hostname:text client_port:int4 backend_start:timestamptz xact_start:timestamptz \
     query_start:timestamptz state_change:timestamptz wait_event_type:text wait_event:text state:text \
     backend_xid:xid backend_xmin:xid query_id:int8 query:text backend_type:text node_id:int8",
    "pg_stat_all_indexes 12063 v \
     relid:oid indexrelid:oid schemaname:name relname:name indexrelname:name idx_scan:int8 idx_tup_read:int8 \
     idx_tup_fetch:int8",
    "pg_stat_all_tables 12064 v \
     relid:oid schemaname:name relname:name seq_scan:int8 seq_tup_read:int8 idx_scan:int8 idx_tup_fetch:int8 \
     n_tup_ins:int8 n_tup_upd:int8 n_tup_del:int8 n_tup_hot_upd:int8 n_live_tup:int8 n_dead_tup:int8 \
     n_mod_since_analyze:int8 n_ins_since_vacuum:int8 last_vacuum:timestamptz last_autovacuum:timestamptz \
     last_analyze:timestamptz last_autoanalyze:timestamptz vacuum_count:int8 autovacuum_count:int8 \
     analyze_count:int8 autoanalyze_count:int8",
    "pg_stat_archiver 12304 v \
     archived_count:int8 last_archived_wal:text last_archived_time:timestamptz failed_count:int8 \
     last_failed_wal:text last_failed_time:timestamptz stats_reset:timestamptz",
    "pg_stat_bgwriter 12305 v \
     checkpoints_timed:int8 checkpoints_req:int8 checkpoint_write_time:float8 checkpoint_sync_time:float8 \
     buffers_checkpoint:int8 buffers_clean:int8 maxwritten_clean:int8 buffers_backend:int8 \
     buffers_backend_fsync:int8 buffers_alloc:int8 stats_reset:timestamptz",
    "pg_stat_database 12065 v \
     datid:oid datname:name numbackends:int4 xact_commit:int8 xact_rollback:int8 blks_read:int8 blks_hit:int8 \
     tup_returned:int8 tup_fetched:int8 tup_inserted:int8 tup_updated:int8 tup_deleted:int8 conflicts:int8 \
     temp_files:int8 temp_bytes:int8 deadlocks:int8 checksum_failures:int8 checksum_last_failure:timestamptz \
     blk_read_time:float8 blk_write_time:float8 session_time:float8 active_time:float8 \
     idle_in_transaction_time:float8 sessions:int8 sessions_abandoned:int8 sessions_fatal:int8 sessions_killed:int8 \
     stats_reset:timestamptz",
    "pg_stat_database_conflicts 12306 v \
     datid:oid datname:name confl_tablespace:int8 confl_lock:int8 confl_snapshot:int8 confl_bufferpin:int8 \
     confl_deadlock:int8",
    "pg_stat_gssapi 12307 v \
     pid:int4 gss_authenticated:bool principal:text encrypted:bool",
    "pg_stat_progress_analyze 12308 v \
     pid:int4 datid:oid datname:name relid:oid phase:text sample_blks_total:int8 sample_blks_scanned:int8 \
     ext_stats_total:int8 ext_stats_computed:int8 child_tables_total:int8 child_tables_done:int8 \
     current_child_table_relid:oid",
    "pg_stat_progress_basebackup 12309 v \
     pid:int4 phase:text backup_total:int8 backup_streamed:int8 tablespaces_total:int8 tablespaces_streamed:int8",
    "pg_stat_progress_cluster 12310 v \
     pid:int4 datid:oid datname:name relid:oid command:text phase:text cluster_index_relid:oid \
     heap_tuples_scanned:int8 heap_tuples_written:int8 heap_blks_total:int8 heap_blks_scanned:int8 \
     index_rebuild_count:int8",
    "pg_stat_progress_copy 12311 v \
     pid:int4 datid:oid datname:name relid:oid command:text type:text bytes_processed:int8 bytes_total:int8 \
     tuples_processed:int8 tuples_excluded:int8",
    "pg_stat_progress_create_index 12312 v \
     pid:int4 datid:oid datname:name relid:oid index_relid:oid command:text phase:text lockers_total:int8 \
     lockers_done:int8 current_locker_pid:int8 blocks_total:int8 blocks_done:int8 tuples_total:int8 \
     tuples_done:int8 partitions_total:int8 partitions_done:int8",
    "pg_stat_progress_vacuum 12313 v \
     pid:int4 datid:oid datname:name relid:oid phase:text heap_blks_total:int8 heap_blks_scanned:int8 \
     heap_blks_vacuumed:int8 index_vacuum_count:int8 max_dead_tuples:int8 num_dead_tuples:int8",
    "pg_stat_recovery_prefetch 12314 v \
     stats_reset:timestamptz prefetch:int8 hit:int8 skip_init:int8 skip_new:int8 skip_fpw:int8 skip_rep:int8 \
     wal_distance:int4 block_distance:int4 io_depth:int4",
    "pg_stat_replication 12066 v \
     pid:int4 usesysid:oid usename:name application_name:text client_addr:text client_hostname:text \
     client_port:int4 backend_start:timestamptz backend_xmin:xid state:text sent_lsn:pg_lsn write_lsn:pg_lsn \
     flush_lsn:pg_lsn replay_lsn:pg_lsn write_lag:interval flush_lag:interval replay_lag:interval sync_priority:int4 \
     sync_state:text reply_time:timestamptz",
    "pg_stat_replication_slots 12315 v \
     slot_name:text spill_txns:int8 spill_count:int8 spill_bytes:int8 stream_txns:int8 stream_count:int8 \
     stream_bytes:int8 total_txns:int8 total_bytes:int8 stats_reset:timestamptz",
    "pg_stat_slru 12316 v \
     name:text blks_zeroed:int8 blks_hit:int8 blks_read:int8 blks_written:int8 blks_exists:int8 flushes:int8 \
     truncates:int8 stats_reset:timestamptz",
    "pg_stat_ssl 12067 v \
     pid:int4 ssl:bool version:text cipher:text bits:int4 client_dn:text client_serial:numeric issuer_dn:text",
    "pg_stat_statements 12190 v \
     userid:oid dbid:oid toplevel:bool queryid:int8 query:text plans:int8 total_plan_time:float8 min_plan_time:float8 \
     max_plan_time:float8 mean_plan_time:float8 stddev_plan_time:float8 calls:int8 total_exec_time:float8 \
     min_exec_time:float8 max_exec_time:float8 mean_exec_time:float8 stddev_exec_time:float8 rows:int8 \
     shared_blks_hit:int8 shared_blks_read:int8 shared_blks_dirtied:int8 shared_blks_written:int8 local_blks_hit:int8 \
     local_blks_read:int8 local_blks_dirtied:int8 local_blks_written:int8 temp_blks_read:int8 temp_blks_written:int8 \
     blk_read_time:float8 blk_write_time:float8 wal_records:int8 wal_fpi:int8 wal_bytes:numeric \
     p99_exec_time:float8 errors:int8 retries:int8 lock_wait_time:float8 commits_one_range:int8 \
     commits_one_round:int8 commits_three_phase:int8 relids:oid[]",
    "pg_stat_subscription 12244 v \
     subid:oid subname:name pid:int4 relid:oid received_lsn:pg_lsn last_msg_send_time:timestamptz \
     last_msg_receipt_time:timestamptz latest_end_lsn:pg_lsn latest_end_time:timestamptz",
    "pg_stat_subscription_stats 12317 v \
     subid:oid subname:name apply_error_count:int8 sync_error_count:int8 stats_reset:timestamptz",
    "pg_stat_sys_indexes 12318 v \
     relid:oid indexrelid:oid schemaname:name relname:name indexrelname:name idx_scan:int8 idx_tup_read:int8 \
     idx_tup_fetch:int8",
    "pg_stat_sys_tables 12319 v \
     relid:oid schemaname:name relname:name seq_scan:int8 seq_tup_read:int8 idx_scan:int8 idx_tup_fetch:int8 \
     n_tup_ins:int8 n_tup_upd:int8 n_tup_del:int8 n_tup_hot_upd:int8 n_live_tup:int8 n_dead_tup:int8 \
     n_mod_since_analyze:int8 n_ins_since_vacuum:int8 last_vacuum:timestamptz last_autovacuum:timestamptz \
     last_analyze:timestamptz last_autoanalyze:timestamptz vacuum_count:int8 autovacuum_count:int8 \
     analyze_count:int8 autoanalyze_count:int8",
    "pg_stat_user_functions 12320 v \
     funcid:oid schemaname:name funcname:name calls:int8 total_time:float8 self_time:float8",
    "pg_stat_user_indexes 12068 v \
     relid:oid indexrelid:oid schemaname:name relname:name indexrelname:name idx_scan:int8 idx_tup_read:int8 \
     idx_tup_fetch:int8",
    "pg_stat_user_tables 12069 v \
     relid:oid schemaname:name relname:name seq_scan:int8 seq_tup_read:int8 idx_scan:int8 idx_tup_fetch:int8 \
     n_tup_ins:int8 n_tup_upd:int8 n_tup_del:int8 n_tup_hot_upd:int8 n_live_tup:int8 n_dead_tup:int8 \
     n_mod_since_analyze:int8 n_ins_since_vacuum:int8 last_vacuum:timestamptz last_autovacuum:timestamptz \
     last_analyze:timestamptz last_autoanalyze:timestamptz vacuum_count:int8 autovacuum_count:int8 \
     analyze_count:int8 autoanalyze_count:int8",
    "pg_stat_wal 12321 v \
     wal_records:int8 wal_fpi:int8 wal_bytes:numeric wal_buffers_full:int8 wal_write:int8 wal_sync:int8 \
     wal_write_time:float8 wal_sync_time:float8 stats_reset:timestamptz",
    "pg_stat_wal_receiver 12236 v \
     pid:int4 status:text receive_start_lsn:pg_lsn receive_start_tli:int4 written_lsn:pg_lsn flushed_lsn:pg_lsn \
     received_tli:int4 last_msg_send_time:timestamptz last_msg_receipt_time:timestamptz latest_end_lsn:pg_lsn \
     latest_end_time:timestamptz slot_name:text sender_host:text sender_port:int4 conninfo:text",
    "pg_stat_xact_user_functions 12322 v \
     funcid:oid schemaname:name funcname:name calls:int8 total_time:float8 self_time:float8",
    "pg_statio_all_indexes 12323 v \
     relid:oid indexrelid:oid schemaname:name relname:name indexrelname:name idx_blks_read:int8 idx_blks_hit:int8",
    "pg_statio_all_sequences 12324 v \
     relid:oid schemaname:name relname:name blks_read:int8 blks_hit:int8",
    "pg_statio_all_tables 12070 v \
     relid:oid schemaname:name relname:name heap_blks_read:int8 heap_blks_hit:int8 idx_blks_read:int8 \
     idx_blks_hit:int8 toast_blks_read:int8 toast_blks_hit:int8 tidx_blks_read:int8 tidx_blks_hit:int8",
    "pg_statio_sys_indexes 12325 v \
     relid:oid indexrelid:oid schemaname:name relname:name indexrelname:name idx_blks_read:int8 idx_blks_hit:int8",
    "pg_statio_sys_sequences 12326 v \
     relid:oid schemaname:name relname:name blks_read:int8 blks_hit:int8",
    "pg_statio_sys_tables 12327 v \
     relid:oid schemaname:name relname:name heap_blks_read:int8 heap_blks_hit:int8 idx_blks_read:int8 \
     idx_blks_hit:int8 toast_blks_read:int8 toast_blks_hit:int8 tidx_blks_read:int8 tidx_blks_hit:int8",
    "pg_statio_user_indexes 12328 v \
     relid:oid indexrelid:oid schemaname:name relname:name indexrelname:name idx_blks_read:int8 idx_blks_hit:int8",
    "pg_statio_user_sequences 12329 v \
     relid:oid schemaname:name relname:name blks_read:int8 blks_hit:int8",
    "pg_statio_user_tables 12071 v \
     relid:oid schemaname:name relname:name heap_blks_read:int8 heap_blks_hit:int8 idx_blks_read:int8 \
     idx_blks_hit:int8 toast_blks_read:int8 toast_blks_hit:int8 tidx_blks_read:int8 tidx_blks_hit:int8",
    "pg_statistic_ext 3381 r \
     oid:oid stxrelid:oid stxname:name stxnamespace:oid stxowner:oid stxstattarget:int4 stxkeys:int2vector \
     stxkind:char[] stxexprs:text",
    "pg_statistic_ext_data 3429 r \
     stxoid:oid stxdinherit:bool stxdndistinct:text stxddependencies:text stxdmcv:text stxdexpr:text[]",
    "pg_stats 12073 v \
     schemaname:name tablename:name attname:name inherited:bool null_frac:float4 avg_width:int4 n_distinct:float4 \
     most_common_vals:text most_common_freqs:float4[] histogram_bounds:text correlation:float4 \
     most_common_elems:text most_common_elem_freqs:float4[] elem_count_histogram:float4[]",
    "pg_stats_ext 12330 v \
     schemaname:name tablename:name statistics_schemaname:name statistics_name:name statistics_owner:name \
     attnames:name[] exprs:text[] kinds:char[] inherited:bool n_distinct:text dependencies:text \
     most_common_vals:text[] most_common_val_nulls:bool[] most_common_freqs:float8[] \
     most_common_base_freqs:float8[]",
    "pg_stats_ext_exprs 12331 v \
     schemaname:name tablename:name statistics_schemaname:name statistics_name:name statistics_owner:name expr:text \
     inherited:bool null_frac:float4 avg_width:int4 n_distinct:float4 most_common_vals:text \
     most_common_freqs:float4[] histogram_bounds:text correlation:float4 most_common_elems:text \
     most_common_elem_freqs:float4[] elem_count_histogram:float4[]",
    "pg_subscription 6100 r \
     oid:oid subdbid:oid subskiplsn:pg_lsn subname:name subowner:oid subenabled:bool subbinary:bool substream:bool \
     subtwophasestate:char subdisableonerr:bool subconninfo:text subslotname:name subsynccommit:text \
     subpublications:text[]",
    "pg_subscription_rel 6102 r \
     srsubid:oid srrelid:oid srsubstate:char srsublsn:pg_lsn",
    "pg_tables 12075 v \
     schemaname:name tablename:name tableowner:name tablespace:name hasindexes:bool hasrules:bool hastriggers:bool \
     rowsecurity:bool",
    "pg_tablespace 1213 r \
     oid:oid spcname:name spcowner:oid spcacl:text[] spcoptions:text[]",
    "pg_timezone_abbrevs 12077 v \
     abbrev:text utc_offset:interval is_dst:bool",
    "pg_timezone_names 12078 v \
     name:text abbrev:text utc_offset:interval is_dst:bool",
    "pg_transform 3576 r \
     oid:oid trftype:oid trflang:oid trffromsql:regproc trftosql:regproc",
    "pg_trigger 2620 r \
     oid:oid tgrelid:oid tgparentid:oid tgname:name tgfoid:oid tgtype:int2 tgenabled:char tgisinternal:bool \
     tgconstrrelid:oid tgconstrindid:oid tgconstraint:oid tgdeferrable:bool tginitdeferred:bool tgnargs:int2 \
     tgattr:int2vector tgargs:bytea tgqual:text tgoldtable:name tgnewtable:name",
    "pg_ts_config 3602 r \
     oid:oid cfgname:name cfgnamespace:oid cfgowner:oid cfgparser:oid",
    "pg_ts_config_map 3603 r \
     mapcfg:oid maptokentype:int4 mapseqno:int4 mapdict:oid",
    "pg_ts_dict 3600 r \
     oid:oid dictname:name dictnamespace:oid dictowner:oid dicttemplate:oid dictinitoption:text",
    "pg_ts_parser 3601 r \
     oid:oid prsname:name prsnamespace:oid prsstart:regproc prstoken:regproc prsend:regproc prsheadline:regproc \
     prslextype:regproc",
    "pg_ts_template 3764 r \
     oid:oid tmplname:name tmplnamespace:oid tmplinit:regproc tmpllexize:regproc",
    "pg_type 1247 r \
     oid:oid typname:name typnamespace:oid typowner:oid typlen:int2 typbyval:bool typtype:char typcategory:char \
     typispreferred:bool typisdefined:bool typdelim:char typrelid:oid typsubscript:regproc typelem:oid \
     typarray:oid typinput:regproc typoutput:regproc typreceive:regproc typsend:regproc typmodin:regproc \
     typmodout:regproc typanalyze:regproc typalign:char typstorage:char typnotnull:bool typbasetype:oid \
     typtypmod:int4 typndims:int4 typcollation:oid typdefaultbin:text typdefault:text typacl:text[]",
    "pg_user 12086 v \
     usename:name usesysid:oid usecreatedb:bool usesuper:bool userepl:bool usebypassrls:bool passwd:text \
     valuntil:timestamptz useconfig:text[]",
    "pg_user_mapping 1418 r \
     oid:oid umuser:oid umserver:oid umoptions:text[]",
    "pg_user_mappings 12088 v \
     umid:oid srvid:oid srvname:name umuser:oid usename:name umoptions:text[]",
    "pg_views 12089 v \
     schemaname:name viewname:name viewowner:name definition:text",
];
