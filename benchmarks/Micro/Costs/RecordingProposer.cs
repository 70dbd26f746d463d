// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Micro.Costs;

/// <summary>Records every entry that the leader proposes.</summary>
internal sealed class RecordingProposer(IProposer log, List<StoreProposal> entries) : IProposer
{
    /// <inheritdoc/>
    public void Start(ILogListener listener) => log.Start(listener);

    /// <inheritdoc/>
    public void Propose(StoreProposal proposal)
    {
        entries.Add(proposal);
        log.Propose(proposal);
    }

    /// <inheritdoc/>
    public void StepDown(ulong term, string reason) => log.StepDown(term, reason);
}
