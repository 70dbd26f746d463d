// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Client;

namespace Swarm.Hosting;

/// <summary>
/// Selects the manager for the calls of the host program: the manager part of this node, or another manager of the cluster. Only
/// <see cref="Invoker"/> is thread-safe. The other members are used in the node's mailbox.
/// </summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="manager">The manager part of this node.</param>
/// <param name="managers">The other managers.</param>
/// <param name="telemetry">The status of the node.</param>
#pragma warning disable CA1001 // CloseAsync disposes the connection.
internal sealed class ControlApiConnection(
    NodeContext context, ManagerRunner manager, KnownManagers managers, NodeTelemetry telemetry)
#pragma warning restore CA1001
{
    private volatile ClusterConnection? _others;

    /// <summary>Gets the call invoker for a manager. Null if the node is not running, or knows no manager.</summary>
    /// <remarks>The other managers accept the calls of a worker only if the cluster allows them.</remarks>
    public CallInvoker? Invoker => manager.ControlApi
        ?? (telemetry.Phase == SwarmNodePhase.Running && managers.Others.Count > 0 ? _others?.Invoker : null);

    /// <summary>Allows calls to other managers, with the certificate of the node in its current cluster.</summary>
    public void Open() => _others = new ClusterConnection(context.CreateConnector(), () => managers.Others);

    /// <summary>Closes the connections to other managers.</summary>
    public async Task CloseAsync()
    {
        ClusterConnection? others = _others;
        _others = null;
        await (others?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
