// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Store;

/// <summary>An entry that the writer proposes for the log. Immutable.</summary>
public sealed class StoreProposal
{
    internal StoreProposal(ulong term, ulong index, InternalRaftRequest? request, object? payload)
    {
        Term = term;
        Index = index;
        Request = request;
        Payload = payload;
    }

    /// <summary>Gets the leadership term of the entry. The proposer must not append the entry in another term.</summary>
    public ulong Term { get; }

    /// <summary>Gets the index that the entry must get, because the versions of its objects contain this index.</summary>
    public ulong Index { get; }

    /// <summary>Gets the actions. Null if the entry has a <see cref="Payload"/>.</summary>
    public InternalRaftRequest? Request { get; }

    /// <summary>
    /// Gets the content of an entry that does not belong to the store, such as a membership change. Null for other entries.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public object? Payload { get; }
}
