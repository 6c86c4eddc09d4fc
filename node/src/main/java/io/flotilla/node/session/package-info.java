/**
 * Client sessions: each connection's identity, MULTI queue, reply order and command dispatch, plus
 * the state shared by all connections of a node.
 *
 * <h2>Reading order</h2>
 *
 * {@link io.flotilla.node.session.Session} receives the calls from the socket and the shards. It
 * passes each request to the {@link io.flotilla.node.session.CommandDispatcher}, which runs all
 * checks in Redis's order and calls the command's {@link io.flotilla.node.session.CommandRunner}.
 * Most requests go to a shard through {@link io.flotilla.node.session.ShardAccess}; the reply
 * completes the request at its position in the {@link io.flotilla.node.session.ReplyQueue}. {@link
 * io.flotilla.node.session.SessionContext} holds the state shared by all sessions.
 *
 * <h2>Adding a feature</h2>
 *
 * A feature (pub/sub, ACLs, …) is a separate package that depends on this one. This package depends
 * on no feature, and features do not depend on each other.
 *
 * <ol>
 *   <li><b>Package.</b> Add a rule for {@code io.flotilla.node.NAME} to {@code ArchitectureTest}
 *       and, with the first class, a row to {@code docs/architecture.md}.
 *   <li><b>Command specs.</b> A command that a shard executes is a spec in {@code
 *       statemachine.commands} and needs nothing here. A spec names the feature level that
 *       introduced it; below that level the dispatcher rejects it. A command that the node executes
 *       is a {@code CommandSpec.node(…)} in the feature's package, whose command group is listed in
 *       {@code NodeCommands.FEATURES}.
 *   <li><b>Bindings.</b> A {@link io.flotilla.node.session.CommandFeature} binds each name to a
 *       {@link io.flotilla.node.session.NodeCommand} if it only replies, and otherwise to a {@link
 *       io.flotilla.node.session.CommandRunner}. Gates and filters are bound there too.
 *   <li><b>State.</b> Per-session state is a {@link io.flotilla.node.session.SessionFeature},
 *       obtained with {@code session.feature(…)}. It is called automatically for RESET, disconnects
 *       and CLIENT LIST.
 *   <li><b>Wiring.</b> Add a line to {@code ClientServer.features} with the interfaces that the
 *       feature needs, and one to the tests' {@code TestNode} with fakes of them.
 * </ol>
 *
 * <h2>Facilities for features</h2>
 *
 * <ul>
 *   <li><i>To block a client:</i> call {@code session.block(true)}. No later request is processed,
 *       and the request stays pending until {@code complete}, however long that takes. {@code
 *       session.submitToShard} sends it to the shard of its keys and calls back with the shard's
 *       reply. Nothing blocks inside a transaction.
 *   <li><i>To send an unsolicited message:</i> call {@code session.push} on the session's loop. A
 *       push overtakes pending requests, but never an older reply. A reply must therefore be posted
 *       to the loop before whatever invalidates it; code that tracks reads ensures this on the
 *       shard loop.
 *   <li><i>To reply several times, or never:</i> call {@code session.push} for each reply, then
 *       {@code request.completeWithoutReply}.
 *   <li><i>To reject commands:</i> bind a {@link io.flotilla.node.session.RequestGate}. It is
 *       checked again for each queued command at EXEC.
 *   <li><i>To use other output limits and no idle timeout:</i> set {@code session.client().type}.
 *   <li><i>To reach a session from another thread:</i> use {@code session.connection().loop()}. One
 *       task per loop is enough for all of its sessions.
 * </ul>
 */
@NullMarked
package io.flotilla.node.session;

import org.jspecify.annotations.NullMarked;
