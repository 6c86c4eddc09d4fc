package io.flotilla.node.consensus;

/** A group and a term: the requester's term in a request, the responder's in a response. */
public record GroupTerm(GroupId group, long term) {}
