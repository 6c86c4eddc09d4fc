package io.flotilla.node.rpc;

/**
 * The operations that this node executes locally for network requests, by subject; implemented in
 * {@code node.server}. Only the gRPC services take all of them; other classes take the subjects
 * that they use.
 *
 * <p>Methods are called on virtual threads and may block. Failures throw {@link AdminException}. A
 * method that requires cluster membership throws FAILED_PRECONDITION until the node has joined.
 */
public record LocalNode(
    StatusHandler status,
    MembershipHandler membership,
    ReplicaHandler replicas,
    ConsistencyCheckHandler checks,
    DivergenceReportHandler verification,
    ImportHandler imports,
    BackupHandler backup,
    MigrationHandler migration,
    SettingsHandler settings,
    TransactionHandler transactions,
    ChangeHandler changes) {}
