// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>A controller that limits its task to a list of domains. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IDomainFilter
{
    /// <summary>Gets a bounded list of the latest refusals, oldest first.</summary>
    IReadOnlyList<EgressRefusal> GetRefusals();

    /// <summary>Switches to a task's list unless a newer one is in effect, and waits until the connections that it forbids are closed.</summary>
    Task EnforceDomainsAsync(ClusterTask task, CancellationToken cancellationToken = default);
}
