/**
 * One connection's conversation: who it is, its MULTI queue, the order of its replies, and where
 * its commands go; with what all connections of a node share.
 *
 * <h2>Reading order</h2>
 *
 * {@link io.flotilla.node.session.Session} is what socket and shards call. It hands a request to
 * the {@link io.flotilla.node.session.CommandPath}, which checks everything in Redis's order and
 * gives it to the {@link io.flotilla.node.session.CommandRunner} of its command. Most go to a shard
 * by the {@link io.flotilla.node.session.ShardRequests}; the reply fills the request's place in the
 * {@link io.flotilla.node.session.ReplyLine}. What all sessions share is the {@link
 * io.flotilla.node.session.Front}.
 *
 * <h2>How a feature is added</h2>
 *
 * A feature (publish and subscribe, access rules, …) is a package of its own that knows this one.
 * This one knows no feature, nor do features know each other.
 *
 * <ol>
 *   <li><b>The package.</b> {@code io.flotilla.node.NAME} has its row in {@code ArchitectureTest};
 *       the first class brings the row in {@code docs/architecture.md}.
 *   <li><b>Rows.</b> What a shard answers is a row in {@code statemachine.commands}, and needs
 *       nothing here. A row names the feature level that brought it; below it the path refuses.
 *       What the node answers is a {@code Row.node(…)} in the feature's package; its family is
 *       listed in {@code NodeCommands.FEATURES}.
 *   <li><b>Bindings.</b> A {@link io.flotilla.node.session.NodeFeature} binds each name: to a
 *       {@link io.flotilla.node.session.NodeCommand} if it only answers, else to a {@link
 *       io.flotilla.node.session.CommandRunner}. Gates and filters are bound there too.
 *   <li><b>State.</b> What it remembers of a session is a {@link
 *       io.flotilla.node.session.SessionFeature}, asked for by {@code session.feature(…)}. RESET,
 *       the end of the connection and CLIENT LIST come to it by themselves.
 *   <li><b>Wiring.</b> A line in {@code ClientServer.features}, with the ports that it needs, and
 *       one in the tests' {@code TestNode}, with fakes of them.
 * </ol>
 *
 * <h2>What there is for it</h2>
 *
 * <ul>
 *   <li><i>To keep a client waiting:</i> {@code session.block(true)}, and nothing behind the
 *       request is taken; the request stays open until {@code answer}, however late. {@code
 *       session.ask} sends it to the shard of its keys and is called when the shard has answered.
 *       Inside a transaction nothing waits.
 *   <li><i>To say what nobody asked for:</i> {@code session.push}, on the session's loop. It passes
 *       requests that wait, never a reply that is older. So a reply must be handed to the loop
 *       before what makes it stale: whoever tracks reads sees to that in the shard's turn.
 *   <li><i>To answer several times, or never:</i> {@code session.push} for each, then {@code
 *       request.answerNothing}.
 *   <li><i>To hold commands back:</i> a {@link io.flotilla.node.session.Gate}. It is asked again
 *       for each queued command at EXEC.
 *   <li><i>To have other limits of output, and no idle time-out:</i> {@code session.client().type}.
 *   <li><i>To reach a session from another thread:</i> {@code session.connection().loop()}. One
 *       task a loop is enough for all sessions on it.
 * </ul>
 */
@NullMarked
package io.flotilla.node.session;

import org.jspecify.annotations.NullMarked;
