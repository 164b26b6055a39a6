SELECT kind, name, SUM(CAST(CONV(LEFT(MD5(part), 15), 16, 10) AS UNSIGNED)) FROM (
    SELECT kind, db, part, CAST(CONCAT('`', REPLACE(db, '`', '``'), '`',
        IF(item IS NULL, '', CONCAT(IF(kind = 'account', '@`', '.`'), REPLACE(item, '`', '``'), '`'))) AS BINARY) AS name
    FROM (
        SELECT 'database' AS kind, CAST(schema_name AS BINARY) AS db, CAST(NULL AS BINARY) AS item,
            MD5(JSON_ARRAY(default_collation_name, schema_comment)) AS part
        FROM information_schema.schemata
        UNION ALL
        SELECT 'table', table_schema, table_name,
            MD5(JSON_ARRAY(table_type, engine, table_collation, create_options, IF(engine IS NULL, '', table_comment)))
        FROM information_schema.tables
        WHERE table_type NOT IN ('VIEW', 'TEMPORARY', 'TEMPORARY SEQUENCE') AND BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        UNION ALL
        SELECT 'table', db, item, MD5(total) FROM (
            SELECT BINARY table_schema AS db, BINARY table_name AS item, SUM(CAST(CONV(LEFT(MD5(JSON_ARRAY(ordinal_position, column_name,
                column_type, collation_name, is_nullable, HEX(column_default), extra, generation_expression, column_comment)), 15), 16, 10) AS UNSIGNED)) AS total
            FROM information_schema.columns
            WHERE BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') GROUP BY 1, 2
        ) AS summed WHERE (db, item) NOT IN
            (SELECT BINARY table_schema, BINARY table_name FROM information_schema.views WHERE BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema'))
        UNION ALL
        SELECT 'table', table_schema, table_name,
            MD5(JSON_ARRAY(index_name, seq_in_index, column_name, non_unique, collation, sub_part, index_type, index_comment, ignored))
        FROM information_schema.statistics WHERE BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        UNION ALL
        SELECT 'table', table_schema, table_name, MD5(JSON_ARRAY(constraint_name, ordinal_position, column_name,
            referenced_table_schema, referenced_table_name, referenced_column_name))
        FROM information_schema.key_column_usage WHERE BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND referenced_table_name IS NOT NULL
        UNION ALL
        SELECT 'table', constraint_schema, table_name, MD5(JSON_ARRAY(constraint_name, update_rule, delete_rule))
        FROM information_schema.referential_constraints WHERE BINARY constraint_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        UNION ALL
        SELECT 'table', constraint_schema, table_name, MD5(JSON_ARRAY(constraint_name, check_clause))
        FROM information_schema.check_constraints WHERE BINARY constraint_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        UNION ALL
        SELECT 'table', table_schema, table_name, MD5(JSON_ARRAY(partition_name, subpartition_name, partition_ordinal_position,
            partition_method, subpartition_method, partition_expression, subpartition_expression, partition_description))
        FROM information_schema.partitions WHERE BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND partition_name IS NOT NULL
        UNION ALL
        SELECT 'view', table_schema, table_name, MD5(JSON_ARRAY(view_definition, check_option, definer, security_type, algorithm))
        FROM information_schema.views WHERE BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        UNION ALL
        SELECT 'trigger', trigger_schema, trigger_name, MD5(JSON_ARRAY(event_object_table, event_manipulation, action_timing,
            action_order, action_statement, sql_mode, definer))
        FROM information_schema.triggers WHERE BINARY trigger_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        UNION ALL
        SELECT LOWER(type), db, name, MD5(JSON_ARRAY(MD5(param_list), MD5(returns), MD5(body), sql_data_access, is_deterministic,
            security_type, definer, sql_mode, comment, aggregate))
        FROM mysql.proc
        UNION ALL
        SELECT 'event', db, name, MD5(JSON_ARRAY(MD5(body), definer, execute_at, interval_value, interval_field, starts, ends,
            on_completion, sql_mode, comment, time_zone))
        FROM mysql.event
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_COMPACT(JSON_REMOVE(Priv, '$.version_id', '$.password_last_changed',
            IF(JSON_VALUE(Priv, '$.plugin') IN ('parsec', 'caching_sha2_password'), '$.authentication_string', '$.version_id'))))
        FROM mysql.global_priv WHERE User NOT IN ('root', 'mysql', 'galera_swarm_agent', 'galera_swarm_monitor', 'swarm_monitoring')
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(JSON_VALUE(Priv, '$.access'), JSON_VALUE(Priv, '$.plugin'),
            IF(JSON_VALUE(Priv, '$.plugin') = 'mysql_native_password', JSON_VALUE(Priv, '$.authentication_string'), '')))
        FROM mysql.global_priv WHERE User IN ('root', 'mysql', 'galera_swarm_agent', 'galera_swarm_monitor', 'swarm_monitoring')
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(Db, Select_priv, Insert_priv, Update_priv, Delete_priv, Create_priv, Drop_priv,
            Grant_priv, References_priv, Index_priv, Alter_priv, Create_tmp_table_priv, Lock_tables_priv, Create_view_priv,
            Show_view_priv, Create_routine_priv, Alter_routine_priv, Execute_priv, Event_priv, Trigger_priv, Delete_history_priv
            /*M!110400 , Show_create_routine_priv */))
        FROM mysql.db
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(Db, Table_name, Table_priv)) FROM mysql.tables_priv
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(Db, Table_name, Column_name, Column_priv)) FROM mysql.columns_priv
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(Db, Routine_name, Routine_type, Proc_priv)) FROM mysql.procs_priv
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(Proxied_user, Proxied_host, With_grant)) FROM mysql.proxies_priv
        UNION ALL
        SELECT 'account', User, Host, MD5(JSON_ARRAY(Role, Admin_option)) FROM mysql.roles_mapping
    ) AS parts
) AS named
WHERE IF(kind = 'account', BINARY db <> 'galera_swarm_upgrade', BINARY db NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema'))
GROUP BY kind, name ORDER BY BINARY kind, name
