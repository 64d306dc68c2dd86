//! The views of `information_schema` as PostgreSQL 15 has them: name, OID, kind, then `column:type`.

pub(super) const TABLES: &[&str] = &[
    "_pg_foreign_data_wrappers 12540 v \
     oid:oid fdwowner:oid fdwoptions:text[] foreign_data_wrapper_catalog:name foreign_data_wrapper_name:name \
     authorization_identifier:name foreign_data_wrapper_language:varchar",
    "_pg_foreign_servers 12541 v \
     oid:oid srvoptions:text[] foreign_server_catalog:name foreign_server_name:name \
     foreign_data_wrapper_catalog:name foreign_data_wrapper_name:name foreign_server_type:varchar \
     foreign_server_version:varchar authorization_identifier:name",
    "_pg_foreign_table_columns 12542 v \
     nspname:name relname:name attname:name attfdwoptions:text[]",
    "_pg_foreign_tables 12543 v \
     foreign_table_catalog:name foreign_table_schema:name foreign_table_name:name ftoptions:text[] \
     foreign_server_catalog:name foreign_server_name:name authorization_identifier:name",
    "_pg_user_mappings 12544 v \
     oid:oid umoptions:text[] umuser:oid authorization_identifier:name foreign_server_catalog:name \
     foreign_server_name:name srvowner:name",
    "administrable_role_authorizations 12530 v \
     grantee:name role_name:name is_grantable:varchar",
    "applicable_roles 12500 v \
     grantee:name role_name:name is_grantable:varchar",
    "attributes 12545 v \
     udt_catalog:name udt_schema:name udt_name:name attribute_name:name ordinal_position:int4 \
     attribute_default:varchar is_nullable:varchar data_type:varchar character_maximum_length:int4 \
     character_octet_length:int4 character_set_catalog:name character_set_schema:name character_set_name:name \
     collation_catalog:name collation_schema:name collation_name:name numeric_precision:int4 \
     numeric_precision_radix:int4 numeric_scale:int4 datetime_precision:int4 interval_type:varchar \
     interval_precision:int4 attribute_udt_catalog:name attribute_udt_schema:name attribute_udt_name:name \
     scope_catalog:name scope_schema:name scope_name:name maximum_cardinality:int4 dtd_identifier:name \
     is_derived_reference_attribute:varchar",
    "character_sets 12501 v \
     character_set_catalog:name character_set_schema:name character_set_name:name character_repertoire:name \
     form_of_use:name default_collate_catalog:name default_collate_schema:name default_collate_name:name",
    "check_constraint_routine_usage 12546 v \
     constraint_catalog:name constraint_schema:name constraint_name:name specific_catalog:name specific_schema:name \
     specific_name:name",
    "check_constraints 12502 v \
     constraint_catalog:name constraint_schema:name constraint_name:name check_clause:varchar",
    "collation_character_set_applicability 12547 v \
     collation_catalog:name collation_schema:name collation_name:name character_set_catalog:name \
     character_set_schema:name character_set_name:name",
    "collations 12503 v \
     collation_catalog:name collation_schema:name collation_name:name pad_attribute:varchar",
    "column_column_usage 12548 v \
     table_catalog:name table_schema:name table_name:name column_name:name dependent_column:name",
    "column_domain_usage 12549 v \
     domain_catalog:name domain_schema:name domain_name:name table_catalog:name table_schema:name table_name:name \
     column_name:name",
    "column_options 12550 v \
     table_catalog:name table_schema:name table_name:name column_name:name option_name:name option_value:varchar",
    "column_privileges 12504 v \
     grantor:name grantee:name table_catalog:name table_schema:name table_name:name column_name:name \
     privilege_type:varchar is_grantable:varchar",
    "column_udt_usage 12551 v \
     udt_catalog:name udt_schema:name udt_name:name table_catalog:name table_schema:name table_name:name \
     column_name:name",
    "columns 12505 v \
     table_catalog:name table_schema:name table_name:name column_name:name ordinal_position:int4 \
     column_default:varchar is_nullable:varchar data_type:varchar character_maximum_length:int4 \
     character_octet_length:int4 numeric_precision:int4 numeric_precision_radix:int4 numeric_scale:int4 \
     datetime_precision:int4 interval_type:varchar interval_precision:int4 character_set_catalog:name \
     character_set_schema:name character_set_name:name collation_catalog:name collation_schema:name \
     collation_name:name domain_catalog:name domain_schema:name domain_name:name udt_catalog:name udt_schema:name \
     udt_name:name scope_catalog:name scope_schema:name scope_name:name maximum_cardinality:int4 \
     dtd_identifier:name is_self_referencing:varchar is_identity:varchar identity_generation:varchar \
     identity_start:varchar identity_increment:varchar identity_maximum:varchar identity_minimum:varchar \
     identity_cycle:varchar is_generated:varchar generation_expression:varchar is_updatable:varchar",
    "constraint_column_usage 12506 v \
     table_catalog:name table_schema:name table_name:name column_name:name constraint_catalog:name \
     constraint_schema:name constraint_name:name",
    "constraint_table_usage 12507 v \
     table_catalog:name table_schema:name table_name:name constraint_catalog:name constraint_schema:name \
     constraint_name:name",
    "data_type_privileges 12552 v \
     object_catalog:name object_schema:name object_name:name object_type:varchar dtd_identifier:name",
    "domain_constraints 12553 v \
     constraint_catalog:name constraint_schema:name constraint_name:name domain_catalog:name domain_schema:name \
     domain_name:name is_deferrable:varchar initially_deferred:varchar",
    "domain_udt_usage 12554 v \
     udt_catalog:name udt_schema:name udt_name:name domain_catalog:name domain_schema:name domain_name:name",
    "domains 12508 v \
     domain_catalog:name domain_schema:name domain_name:name data_type:varchar character_maximum_length:int4 \
     character_octet_length:int4 character_set_catalog:name character_set_schema:name character_set_name:name \
     collation_catalog:name collation_schema:name collation_name:name numeric_precision:int4 \
     numeric_precision_radix:int4 numeric_scale:int4 datetime_precision:int4 interval_type:varchar \
     interval_precision:int4 domain_default:varchar udt_catalog:name udt_schema:name udt_name:name \
     scope_catalog:name scope_schema:name scope_name:name maximum_cardinality:int4 dtd_identifier:name",
    "element_types 12509 v \
     object_catalog:name object_schema:name object_name:name object_type:varchar collection_type_identifier:name \
     data_type:varchar character_maximum_length:int4 character_octet_length:int4 character_set_catalog:name \
     character_set_schema:name character_set_name:name collation_catalog:name collation_schema:name \
     collation_name:name numeric_precision:int4 numeric_precision_radix:int4 numeric_scale:int4 \
     datetime_precision:int4 interval_type:varchar interval_precision:int4 domain_default:varchar udt_catalog:name \
     udt_schema:name udt_name:name scope_catalog:name scope_schema:name scope_name:name maximum_cardinality:int4 \
     dtd_identifier:name",
    "enabled_roles 12510 v \
     role_name:name",
    "foreign_data_wrapper_options 12555 v \
     foreign_data_wrapper_catalog:name foreign_data_wrapper_name:name option_name:name option_value:varchar",
    "foreign_data_wrappers 12556 v \
     foreign_data_wrapper_catalog:name foreign_data_wrapper_name:name authorization_identifier:name \
     library_name:varchar foreign_data_wrapper_language:varchar",
    "foreign_server_options 12557 v \
     foreign_server_catalog:name foreign_server_name:name option_name:name option_value:varchar",
    "foreign_servers 12558 v \
     foreign_server_catalog:name foreign_server_name:name foreign_data_wrapper_catalog:name \
     foreign_data_wrapper_name:name foreign_server_type:varchar foreign_server_version:varchar \
     authorization_identifier:name",
    "foreign_table_options 12559 v \
     foreign_table_catalog:name foreign_table_schema:name foreign_table_name:name option_name:name \
     option_value:varchar",
    "foreign_tables 12560 v \
     foreign_table_catalog:name foreign_table_schema:name foreign_table_name:name foreign_server_catalog:name \
     foreign_server_name:name",
    "information_schema_catalog_name 12511 v \
     catalog_name:name",
    "key_column_usage 12512 v \
     constraint_catalog:name constraint_schema:name constraint_name:name table_catalog:name table_schema:name \
     table_name:name column_name:name ordinal_position:int4 position_in_unique_constraint:int4",
    "parameters 12513 v \
     specific_catalog:name specific_schema:name specific_name:name ordinal_position:int4 parameter_mode:varchar \
     is_result:varchar as_locator:varchar parameter_name:name data_type:varchar character_maximum_length:int4 \
     character_octet_length:int4 character_set_catalog:name character_set_schema:name character_set_name:name \
     collation_catalog:name collation_schema:name collation_name:name numeric_precision:int4 \
     numeric_precision_radix:int4 numeric_scale:int4 datetime_precision:int4 interval_type:varchar \
     interval_precision:int4 udt_catalog:name udt_schema:name udt_name:name scope_catalog:name scope_schema:name \
     scope_name:name maximum_cardinality:int4 dtd_identifier:name parameter_default:varchar",
    "referential_constraints 12514 v \
     constraint_catalog:name constraint_schema:name constraint_name:name unique_constraint_catalog:name \
     unique_constraint_schema:name unique_constraint_name:name match_option:varchar update_rule:varchar \
     delete_rule:varchar",
    "role_column_grants 12531 v \
     grantor:name grantee:name table_catalog:name table_schema:name table_name:name column_name:name \
     privilege_type:varchar is_grantable:varchar",
    "role_routine_grants 12561 v \
     grantor:name grantee:name specific_catalog:name specific_schema:name specific_name:name routine_catalog:name \
     routine_schema:name routine_name:name privilege_type:varchar is_grantable:varchar",
    "role_udt_grants 12562 v \
     grantor:name grantee:name udt_catalog:name udt_schema:name udt_name:name privilege_type:varchar \
     is_grantable:varchar",
    "role_usage_grants 12532 v \
     grantor:name grantee:name object_catalog:name object_schema:name object_name:name object_type:varchar \
     privilege_type:varchar is_grantable:varchar",
    "role_table_grants 12515 v \
     grantor:name grantee:name table_catalog:name table_schema:name table_name:name privilege_type:varchar \
     is_grantable:varchar with_hierarchy:varchar",
    "routine_column_usage 12563 v \
     specific_catalog:name specific_schema:name specific_name:name routine_catalog:name routine_schema:name \
     routine_name:name table_catalog:name table_schema:name table_name:name column_name:name",
    "routine_privileges 12564 v \
     grantor:name grantee:name specific_catalog:name specific_schema:name specific_name:name routine_catalog:name \
     routine_schema:name routine_name:name privilege_type:varchar is_grantable:varchar",
    "routine_routine_usage 12565 v \
     specific_catalog:name specific_schema:name specific_name:name routine_catalog:name routine_schema:name \
     routine_name:name",
    "routine_sequence_usage 12566 v \
     specific_catalog:name specific_schema:name specific_name:name routine_catalog:name routine_schema:name \
     routine_name:name sequence_catalog:name sequence_schema:name sequence_name:name",
    "routine_table_usage 12567 v \
     specific_catalog:name specific_schema:name specific_name:name routine_catalog:name routine_schema:name \
     routine_name:name table_catalog:name table_schema:name table_name:name",
    "routines 12516 v \
     specific_catalog:name specific_schema:name specific_name:name routine_catalog:name routine_schema:name \
     routine_name:name routine_type:varchar module_catalog:name module_schema:name module_name:name \
     udt_catalog:name udt_schema:name udt_name:name data_type:varchar character_maximum_length:int4 \
     character_octet_length:int4 character_set_catalog:name character_set_schema:name character_set_name:name \
     collation_catalog:name collation_schema:name collation_name:name numeric_precision:int4 \
     numeric_precision_radix:int4 numeric_scale:int4 datetime_precision:int4 interval_type:varchar \
     interval_precision:int4 type_udt_catalog:name type_udt_schema:name type_udt_name:name scope_catalog:name \
     scope_schema:name scope_name:name maximum_cardinality:int4 dtd_identifier:name routine_body:varchar \
     routine_definition:varchar external_name:varchar external_language:varchar parameter_style:varchar \
     is_deterministic:varchar sql_data_access:varchar is_null_call:varchar sql_path:varchar \
     schema_level_routine:varchar max_dynamic_result_sets:int4 is_user_defined_cast:varchar \
     is_implicitly_invocable:varchar security_type:varchar to_sql_specific_catalog:name to_sql_specific_schema:name \
     to_sql_specific_name:name as_locator:varchar created:timestamptz last_altered:timestamptz \
     new_savepoint_level:varchar is_udt_dependent:varchar result_cast_from_data_type:varchar \
     result_cast_as_locator:varchar result_cast_char_max_length:int4 result_cast_char_octet_length:int4 \
     result_cast_char_set_catalog:name result_cast_char_set_schema:name result_cast_char_set_name:name \
     result_cast_collation_catalog:name result_cast_collation_schema:name result_cast_collation_name:name \
     result_cast_numeric_precision:int4 result_cast_numeric_precision_radix:int4 result_cast_numeric_scale:int4 \
     result_cast_datetime_precision:int4 result_cast_interval_type:varchar result_cast_interval_precision:int4 \
     result_cast_type_udt_catalog:name result_cast_type_udt_schema:name result_cast_type_udt_name:name \
     result_cast_scope_catalog:name result_cast_scope_schema:name result_cast_scope_name:name \
     result_cast_maximum_cardinality:int4 result_cast_dtd_identifier:name",
    "schemata 12517 v \
     catalog_name:name schema_name:name schema_owner:name default_character_set_catalog:name \
     default_character_set_schema:name default_character_set_name:name sql_path:varchar",
    "sequences 12518 v \
     sequence_catalog:name sequence_schema:name sequence_name:name data_type:varchar numeric_precision:int4 \
     numeric_precision_radix:int4 numeric_scale:int4 start_value:varchar minimum_value:varchar \
     maximum_value:varchar increment:varchar cycle_option:varchar",
    "sql_implementation_info 12568 r \
     implementation_info_id:varchar implementation_info_name:varchar integer_value:int4 character_value:varchar \
     comments:varchar",
    "table_constraints 12519 v \
     constraint_catalog:name constraint_schema:name constraint_name:name table_catalog:name table_schema:name \
     table_name:name constraint_type:varchar is_deferrable:varchar initially_deferred:varchar enforced:varchar \
     nulls_distinct:varchar",
    "table_privileges 12520 v \
     grantor:name grantee:name table_catalog:name table_schema:name table_name:name privilege_type:varchar \
     is_grantable:varchar with_hierarchy:varchar",
    "tables 12521 v \
     table_catalog:name table_schema:name table_name:name table_type:varchar self_referencing_column_name:name \
     reference_generation:varchar user_defined_type_catalog:name user_defined_type_schema:name \
     user_defined_type_name:name is_insertable_into:varchar is_typed:varchar commit_action:varchar",
    "transforms 12569 v \
     udt_catalog:name udt_schema:name udt_name:name specific_catalog:name specific_schema:name specific_name:name \
     group_name:name transform_type:varchar",
    "triggered_update_columns 12570 v \
     trigger_catalog:name trigger_schema:name trigger_name:name event_object_catalog:name event_object_schema:name \
     event_object_table:name event_object_column:name",
    "triggers 12522 v \
     trigger_catalog:name trigger_schema:name trigger_name:name event_manipulation:varchar \
     event_object_catalog:name event_object_schema:name event_object_table:name action_order:int4 \
     action_condition:varchar action_statement:varchar action_orientation:varchar action_timing:varchar \
     action_reference_old_table:name action_reference_new_table:name action_reference_old_row:name \
     action_reference_new_row:name created:timestamptz",
    "udt_privileges 12571 v \
     grantor:name grantee:name udt_catalog:name udt_schema:name udt_name:name privilege_type:varchar \
     is_grantable:varchar",
    "usage_privileges 12533 v \
     grantor:name grantee:name object_catalog:name object_schema:name object_name:name object_type:varchar \
     privilege_type:varchar is_grantable:varchar",
    "user_defined_types 12523 v \
     user_defined_type_catalog:name user_defined_type_schema:name user_defined_type_name:name \
     user_defined_type_category:varchar is_instantiable:varchar is_final:varchar ordering_form:varchar \
     ordering_category:varchar ordering_routine_catalog:name ordering_routine_schema:name \
     ordering_routine_name:name reference_type:varchar data_type:varchar character_maximum_length:int4 \
     character_octet_length:int4 character_set_catalog:name character_set_schema:name character_set_name:name \
     collation_catalog:name collation_schema:name collation_name:name numeric_precision:int4 \
     numeric_precision_radix:int4 numeric_scale:int4 datetime_precision:int4 interval_type:varchar \
     interval_precision:int4 source_dtd_identifier:name ref_dtd_identifier:name",
    "user_mapping_options 12572 v \
     authorization_identifier:name foreign_server_catalog:name foreign_server_name:name option_name:name \
     option_value:varchar",
    "user_mappings 12573 v \
     authorization_identifier:name foreign_server_catalog:name foreign_server_name:name",
    "view_column_usage 12524 v \
     view_catalog:name view_schema:name view_name:name table_catalog:name table_schema:name table_name:name \
     column_name:name",
    "view_routine_usage 12574 v \
     table_catalog:name table_schema:name table_name:name specific_catalog:name specific_schema:name \
     specific_name:name",
    "view_table_usage 12525 v \
     view_catalog:name view_schema:name view_name:name table_catalog:name table_schema:name table_name:name",
    "views 12526 v \
     table_catalog:name table_schema:name table_name:name view_definition:varchar check_option:varchar \
     is_updatable:varchar is_insertable_into:varchar is_trigger_updatable:varchar is_trigger_deletable:varchar \
     is_trigger_insertable_into:varchar",
];
