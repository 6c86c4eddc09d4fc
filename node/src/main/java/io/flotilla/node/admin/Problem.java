package io.flotilla.node.admin;

import io.flotilla.proto.admin.Remedy;

/** One sentence of the cluster status, and what to do about it. */
record Problem(Remedy remedy, String text) {}
