/**
 * Connection, server and cluster commands that the node handles itself. Each file holds related
 * commands, with their specs at the top and their handlers below; {@link
 * io.flotilla.node.commands.NodeCommands} assembles them.
 */
@NullMarked
package io.flotilla.node.commands;

import org.jspecify.annotations.NullMarked;
