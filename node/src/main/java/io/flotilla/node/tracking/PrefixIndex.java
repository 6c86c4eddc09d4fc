package io.flotilla.node.tracking;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Maps prefixes to their listeners. A radix tree, so a lookup is linear in the length of the key.
 *
 * <p>Invariant: every node but the root has listeners or at least two children.
 */
final class PrefixIndex<T> {
  private static final class Node<T> {
    /** The characters between the parent and this node. */
    String label;

    /** The labels from the root to here, while there are listeners. */
    String prefix = "";

    final Set<T> listeners = new HashSet<>(2);

    /** Keyed by the first character of their labels. */
    final Map<Integer, Node<T>> children = new HashMap<>(2);

    Node(String label) {
      this.label = label;
    }

    void put(Node<T> child) {
      children.put((int) child.label.charAt(0), child);
    }

    /** The child whose whole label occurs in the text at this offset. */
    @Nullable Node<T> follow(String text, int offset) {
      Node<T> child = offset < text.length() ? children.get((int) text.charAt(offset)) : null;
      return child != null && text.startsWith(child.label, offset) ? child : null;
    }
  }

  private final Node<T> root = new Node<>("");
  private int size;

  void add(String prefix, T listener) {
    Node<T> node = root;
    for (int offset = 0; offset < prefix.length(); offset += node.label.length()) {
      Node<T> child = node.follow(prefix, offset);
      node = child != null ? child : branch(node, prefix.substring(offset));
    }
    if (node.listeners.isEmpty()) {
      node.prefix = prefix;
      size++;
    }
    node.listeners.add(listener);
  }

  /**
   * Adds a child for the start of the text, splitting an existing label that shares only a prefix
   * with it.
   */
  private Node<T> branch(Node<T> parent, String text) {
    Node<T> added = new Node<>(text);
    Node<T> other = parent.children.get((int) text.charAt(0));
    if (other != null) {
      int common = 1;
      while (common < text.length() && text.charAt(common) == other.label.charAt(common)) {
        common++;
      }
      added.label = text.substring(0, common);
      other.label = other.label.substring(common);
      added.put(other);
    }
    parent.put(added);
    return added;
  }

  void remove(String prefix, T listener) {
    Node<T> grandparent = root;
    Node<T> parent = root;
    Node<T> node = root;
    for (int offset = 0; offset < prefix.length(); offset += node.label.length()) {
      Node<T> child = node.follow(prefix, offset);
      if (child == null) {
        return;
      }
      grandparent = parent;
      parent = node;
      node = child;
    }
    if (node.listeners.remove(listener) && node.listeners.isEmpty()) {
      node.prefix = "";
      size--;
      compact(parent, node);
      compact(grandparent, parent);
    }
  }

  /** Restores the invariant for one node. */
  private void compact(Node<T> parent, Node<T> node) {
    if (node.label.isEmpty() || !node.listeners.isEmpty() || node.children.size() > 1) {
      return;
    }
    parent.children.remove((int) node.label.charAt(0));
    for (Node<T> only : node.children.values()) {
      only.label = node.label + only.label;
      parent.put(only);
    }
  }

  /** Visits each listener of each prefix of the key, shortest prefix first. */
  void forEachOf(String key, BiConsumer<String, T> visitor) {
    int offset = 0;
    for (Node<T> node = root; node != null; node = node.follow(key, offset)) {
      offset += node.label.length();
      if (!node.listeners.isEmpty()) {
        for (T listener : node.listeners) {
          visitor.accept(node.prefix, listener);
        }
      }
    }
  }

  int size() {
    return size;
  }
}
