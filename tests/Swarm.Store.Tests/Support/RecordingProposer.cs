// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Store.Writer;

namespace Swarm.Store.Tests.Support;

/// <summary>Records the entries that another log commits, and applies them from their serialized form as a follower would.</summary>
internal sealed class RecordingProposer(IProposer inner) : IProposer, ILogListener
{
    private ILogListener? _listener;

    /// <summary>The follower's state after each index. The first state is empty.</summary>
    public List<StoreView> States { get; } = [StoreView.Empty];

    public List<byte[]> Entries { get; } = [];

    public List<InternalRaftRequest?> Requests { get; } = [];

    public void Start(ILogListener listener)
    {
        _listener = listener;
        inner.Start(this);
    }

    public void Propose(StoreProposal proposal) => inner.Propose(proposal);

    public void StepDown(ulong term, string reason) => inner.StepDown(term, reason);

    public void StartedLeading(ulong term, ulong lastIndex) => _listener!.StartedLeading(term, lastIndex);

    public void StoppedLeading(ulong term) => _listener!.StoppedLeading(term);

    public void EntryCommitted(ulong index, ulong term, InternalRaftRequest? request)
    {
        Assert.Equal((ulong)States.Count, index);
        byte[] bytes = request?.ToByteArray() ?? [];
        InternalRaftRequest? copy = request is null ? null : InternalRaftRequest.Parser.ParseFrom(bytes);
        Entries.Add(bytes);
        Requests.Add(copy);
        string? error = null;
        States.Add(new(index, copy is null ? States[^1].Root : EntryApplier.Apply(States[^1].Root, copy, out _, out error)));
        Assert.Null(error);
        _listener!.EntryCommitted(index, term, request);
    }

    public void SnapshotInstalled(StoreView state) => _listener!.SnapshotInstalled(state);

    public void SnapshotRequested(Action<StoreView> callback) => _listener!.SnapshotRequested(callback);
}
