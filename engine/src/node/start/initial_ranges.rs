//! The ranges with which a cluster begins, when it is founded or recovered.

use quorate_storage::keys::{CATALOG_PREFIX, DIRECTORY_PREFIX, END_PREFIX, ORACLE_PREFIX, USER_PREFIX};
use quorate_storage::{
    CATALOG_RANGE, DIRECTORY_RANGE, FIRST_USER_RANGE, NodeId, ORACLE_RANGE, RangeDescriptor, RangeId,
    ReplicaDescriptor, ReplicaId, ReplicaRole, Span,
};

/// The ranges of a new cluster, all on its first node.
pub(in crate::node) fn initial_ranges(node: NodeId) -> Vec<RangeDescriptor> {
    let range = |id: RangeId, start: u8, end: u8| single_replica_range(id, Span::new([start], [end]), 1, node);
    vec![
        range(DIRECTORY_RANGE, DIRECTORY_PREFIX, ORACLE_PREFIX),
        range(ORACLE_RANGE, ORACLE_PREFIX, CATALOG_PREFIX),
        range(CATALOG_RANGE, CATALOG_PREFIX, USER_PREFIX),
        range(FIRST_USER_RANGE, USER_PREFIX, END_PREFIX),
    ]
}

/// A range whose only replica is on `node`.
pub(in crate::node) fn single_replica_range(id: RangeId, span: Span, generation: u64, node: NodeId) -> RangeDescriptor {
    let replicas = vec![ReplicaDescriptor { node, replica: ReplicaId(1), role: ReplicaRole::Voter }];
    RangeDescriptor { id, span, generation, conf_ver: 1, replicas, next_replica: ReplicaId(2) }
}
