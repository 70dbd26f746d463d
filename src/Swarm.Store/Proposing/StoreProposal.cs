// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Store;

/// <summary>An immutable log entry proposed by the writer.</summary>
public sealed class StoreProposal
{
    internal StoreProposal(ulong term, ulong index, InternalRaftRequest? request, object? payload)
    {
        Term = term;
        Index = index;
        Request = request;
        Payload = payload;
    }

    /// <summary>Gets the entry's leadership term. The proposer must not append the entry in any other term.</summary>
    public ulong Term { get; }

    /// <summary>Gets the index at which the entry must be appended, since its objects already use this index as their version.</summary>
    public ulong Index { get; }

    /// <summary>Gets the store actions, or null if the entry has a <see cref="Payload"/>.</summary>
    public InternalRaftRequest? Request { get; }

    /// <summary>Gets the content of a non-store entry, such as a membership change, or null for a store entry.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public object? Payload { get; }
}
