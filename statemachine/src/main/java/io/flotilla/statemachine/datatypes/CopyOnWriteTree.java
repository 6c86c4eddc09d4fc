package io.flotilla.statemachine.datatypes;

import static java.util.Objects.requireNonNull;

import java.util.AbstractCollection;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Sorted map that is copied in constant time: an AVL tree whose nodes have owners, like the leaves
 * of a {@link LeafSequence}. A tree modifies its own nodes in place, and copies the others on the
 * path to a change. A mutable value may be modified only through {@link #writable}.
 */
@SuppressWarnings("ReferenceEquality") // owners are identity tokens
final class CopyOnWriteTree<K, V> {
  private static final class Node<K, V> {
    final Object owner;
    final K key;
    V value;
    @Nullable Node<K, V> left;
    @Nullable Node<K, V> right;
    byte height = 1;

    /** Whether a node of another owner may have the same value. */
    boolean sharesValue;

    Node(Object owner, K key, V value) {
      this.owner = owner;
      this.key = key;
      this.value = value;
    }
  }

  private final Comparator<? super K> order;
  private Object owner = new Object();
  private @Nullable Node<K, V> root;
  private int size;

  CopyOnWriteTree(Comparator<? super K> order) {
    this.order = order;
  }

  /** Returns an independent copy. */
  CopyOnWriteTree<K, V> copy() {
    owner = new Object();
    return copyOfShared();
  }

  /** Copies a tree that is never modified again, without writing to it. */
  CopyOnWriteTree<K, V> copyOfShared() {
    CopyOnWriteTree<K, V> copy = new CopyOnWriteTree<>(order);
    copy.root = root;
    copy.size = size;
    return copy;
  }

  int size() {
    return size;
  }

  boolean isEmpty() {
    return size == 0;
  }

  @Nullable V get(K key) {
    Node<K, V> node = find(key);
    return node == null ? null : node.value;
  }

  /** Returns the value of an existing key for modification. A shared value is copied first. */
  V writable(K key, UnaryOperator<V> copier) {
    Node<K, V> node = requireNonNull(find(key));
    if (node.owner == owner && !node.sharesValue) {
      return node.value;
    }
    V copy = copier.apply(node.value);
    put(key, copy);
    return copy;
  }

  private @Nullable Node<K, V> find(K key) {
    Node<K, V> node = root;
    while (node != null) {
      int side = order.compare(key, node.key);
      if (side == 0) {
        break;
      }
      node = side < 0 ? node.left : node.right;
    }
    return node;
  }

  /** The least key. The tree must not be empty. */
  K firstKey() {
    return first(requireNonNull(root)).key;
  }

  private Node<K, V> first(Node<K, V> node) {
    return node.left == null ? node : first(node.left);
  }

  /** The greatest key. The tree must not be empty. */
  K lastKey() {
    Node<K, V> node = requireNonNull(root);
    while (node.right != null) {
      node = node.right;
    }
    return node.key;
  }

  /** The greatest key below this one, or null. */
  @Nullable K lowerKey(K key) {
    K lower = null;
    Node<K, V> node = root;
    while (node != null) {
      if (order.compare(node.key, key) < 0) {
        lower = node.key;
        node = node.right;
      } else {
        node = node.left;
      }
    }
    return lower;
  }

  /** The keys in order. The tree must not change during an iteration. */
  Collection<K> keys() {
    return view((key, value) -> key);
  }

  /** The same for a function of each key and its value. */
  <T> Collection<T> view(BiFunction<K, V, T> function) {
    return new AbstractCollection<>() {
      @Override
      public int size() {
        return size;
      }

      @Override
      public Iterator<T> iterator() {
        return new InOrder<>(function);
      }
    };
  }

  private final class InOrder<T> implements Iterator<T> {
    private final ArrayDeque<Node<K, V>> path = new ArrayDeque<>();
    private final BiFunction<K, V, T> function;

    InOrder(BiFunction<K, V, T> function) {
      this.function = function;
      descend(root);
    }

    private void descend(@Nullable Node<K, V> from) {
      for (Node<K, V> node = from; node != null; node = node.left) {
        path.push(node);
      }
    }

    @Override
    public boolean hasNext() {
      return !path.isEmpty();
    }

    @Override
    public T next() {
      Node<K, V> node = path.pop();
      descend(node.right);
      return function.apply(node.key, node.value);
    }
  }

  void clear() {
    root = null;
    size = 0;
  }

  void put(K key, V value) {
    root = with(root, key, value);
  }

  void remove(K key) {
    root = without(root, key);
  }

  private Node<K, V> with(@Nullable Node<K, V> subtree, K key, V value) {
    if (subtree == null) {
      size++;
      return new Node<>(owner, key, value);
    }
    Node<K, V> node = owned(subtree);
    int side = order.compare(key, node.key);
    if (side < 0) {
      node.left = with(node.left, key, value);
    } else if (side > 0) {
      node.right = with(node.right, key, value);
    } else {
      node.value = value;
      node.sharesValue = false;
    }
    return balanced(node);
  }

  private @Nullable Node<K, V> without(@Nullable Node<K, V> subtree, K key) {
    if (subtree == null) {
      return null;
    }
    int side = order.compare(key, subtree.key);
    if (side == 0) {
      size--;
      if (subtree.right == null) {
        return subtree.left;
      }
      Node<K, V> successor = owned(first(subtree.right));
      successor.right = withoutFirst(subtree.right);
      successor.left = subtree.left;
      return balanced(successor);
    }
    Node<K, V> node = owned(subtree);
    if (side < 0) {
      node.left = without(node.left, key);
    } else {
      node.right = without(node.right, key);
    }
    return balanced(node);
  }

  private @Nullable Node<K, V> withoutFirst(Node<K, V> subtree) {
    if (subtree.left == null) {
      return subtree.right;
    }
    Node<K, V> node = owned(subtree);
    node.left = withoutFirst(subtree.left);
    return balanced(node);
  }

  private Node<K, V> owned(Node<K, V> node) {
    if (node.owner == owner) {
      return node;
    }
    Node<K, V> copy = new Node<>(owner, node.key, node.value);
    copy.left = node.left;
    copy.right = node.right;
    copy.height = node.height;
    copy.sharesValue = true;
    return copy;
  }

  /** This method and those below take a node that the tree owns. */
  private Node<K, V> balanced(Node<K, V> node) {
    Node<K, V> left = node.left;
    Node<K, V> right = node.right;
    if (left != null && left.height > height(right) + 1) {
      if (height(left.right) > height(left.left)) {
        node.left = rotatedLeft(owned(left));
      }
      return rotatedRight(node);
    }
    if (right != null && right.height > height(left) + 1) {
      if (height(right.left) > height(right.right)) {
        node.right = rotatedRight(owned(right));
      }
      return rotatedLeft(node);
    }
    return withNewHeight(node);
  }

  private Node<K, V> rotatedLeft(Node<K, V> node) {
    Node<K, V> top = owned(requireNonNull(node.right));
    node.right = top.left;
    top.left = withNewHeight(node);
    return withNewHeight(top);
  }

  private Node<K, V> rotatedRight(Node<K, V> node) {
    Node<K, V> top = owned(requireNonNull(node.left));
    node.left = top.right;
    top.right = withNewHeight(node);
    return withNewHeight(top);
  }

  private Node<K, V> withNewHeight(Node<K, V> node) {
    node.height = (byte) (1 + Math.max(height(node.left), height(node.right)));
    return node;
  }

  private int height(@Nullable Node<K, V> node) {
    return node == null ? 0 : node.height;
  }
}
