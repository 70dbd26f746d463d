// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store.Tests.Support;

/// <summary>A log driven entirely by the test, which commits entries and starts and ends leadership terms.</summary>
internal sealed class ManualProposer : IProposer
{
    private ILogListener? _listener;

    public List<StoreProposal> Proposed { get; } = [];

    public List<ulong> StoodDown { get; } = [];

    public ILogListener Listener => _listener!;

    public ulong Committed { get; private set; }

    public void Start(ILogListener listener) => _listener = listener;

    public void Propose(StoreProposal proposal) => Proposed.Add(proposal);

    public void StepDown(ulong term, string reason) => StoodDown.Add(term);

    public void Begin(ulong term = 1) => Listener.StartedLeading(term, Committed);

    /// <summary>Commits the oldest uncommitted proposal.</summary>
    public void CommitNext()
    {
        StoreProposal next = Proposed.First(p => p.Index == Committed + 1);
        Commit(next.Term, next.Request);
    }

    public void Commit(ulong term, InternalRaftRequest? request)
    {
        Committed++;
        Listener.EntryCommitted(Committed, term, request);
    }
}
