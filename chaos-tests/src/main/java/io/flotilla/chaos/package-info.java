/**
 * Black-box testing of clusters. The main sources contain histories and their checkers, which are
 * independent of Flotilla. Clusters, clients and faults are in the test sources and access a
 * cluster only through its ports.
 */
@NullMarked
package io.flotilla.chaos;

import org.jspecify.annotations.NullMarked;
