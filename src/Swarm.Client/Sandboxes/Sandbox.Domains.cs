// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <content>Egress by domain.</content>
public partial class Sandbox
{
    /// <summary>Replaces everything that the sandbox may reach, including the ranges from <c>AllowEgress</c>.</summary>
    /// <remarks><c>GetOrCreateAsync</c> still compares the original spec, and never restores its list.</remarks>
    /// <param name="domains">Entries as for <see cref="WorkloadBuilderExtensions.AllowDomains"/>. An empty list closes the network.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still take effect.</param>
    /// <returns>A task that completes when the node enforces the list, and has closed the connections that it forbids.</returns>
    /// <exception cref="SwarmException">
    /// An entry is invalid (InvalidArgument), or the sandbox was created without <c>AllowDomains</c> (FailedPrecondition).
    /// </exception>
    public virtual async Task SetAllowedDomainsAsync(IEnumerable<string> domains, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(domains);
        SetAllowedDomainsResponse change = await Session.SetAllowedDomainsAsync(AllowedDomains.Create(domains), cancellationToken);
        if (change.NeedsConfirmation)
        {
            await RefreshAsync(cancellationToken);
            await Session.OnNodeAsync(ConfirmAsync, cancellationToken);
        }

        // A sandbox that has been suspended in the meantime resumes with the new list.
        async Task ConfirmAsync()
        {
            SandboxInfo info = Info;
            if (info.State is not (SandboxInfo.Types.State.Suspended or SandboxInfo.Types.State.Pending))
            {
                var request = new TaskRequest { TaskId = SandboxSession.GetCurrentTaskId(info), ConfirmDomains = change.Version };
                await Session.CallAsync(request, cancellationToken);
            }
        }
    }

    /// <summary>Lists the last 64 destinations that the node refused because of <c>AllowDomains</c>, oldest first.</summary>
    /// <remarks>
    /// The list starts over when the sandbox resumes or its node restarts. It omits programs that ignore the proxy. A finished run keeps
    /// its list through a restart. An allowed server that is unreachable doesn't count as a refusal.
    /// </remarks>
    public virtual async Task<IReadOnlyList<RefusedConnection>> ListRefusedConnectionsAsync(CancellationToken cancellationToken = default)
    {
        var refused = new List<RefusedConnection>();
        await RefreshAsync(cancellationToken);
        await Session.WaitForNodeAsync(progress: null, cancellationToken);
        await Session.OnNodeAsync(ListAsync, cancellationToken);
        return refused;

        async Task ListAsync()
        {
            refused.Clear();
            var request = new TaskRequest { TaskId = SandboxSession.GetCurrentTaskId(Info), ListRefusals = true };
            await using TaskChannel channel = await Session.OpenAsync(request, cancellationToken);
            while (refused.Count < RefusedConnection.MaxListed && (await channel.ReadAsync(cancellationToken))?.Refusal is { } refusal)
            {
                refused.Add(RefusedConnection.From(refusal));
            }
        }
    }
}
