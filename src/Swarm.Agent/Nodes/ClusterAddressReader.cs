// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Swarm.Agent.Sessions;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent.Nodes;

/// <summary>Asks the session's manager for the nodes' public addresses when an executor needs them.</summary>
internal sealed class ClusterAddressReader(Mailbox mailbox, TimeSpan timeout)
{
    /// <summary>The latest session. Use it only in the agent's mailbox.</summary>
    internal SessionConnection? Session { get; set; }

    /// <summary>Implements <see cref="ITaskDependencies.GetNodeAddressesAsync"/>. Thread-safe.</summary>
    internal Task<IReadOnlyList<IPAddress>> ReadAsync(CancellationToken cancellationToken) =>
        mailbox.RunAsync<IReadOnlyList<IPAddress>>(CallAsync).WaitAsync(cancellationToken);

    private async Task<IReadOnlyList<IPAddress>> CallAsync()
    {
        const string Problem = "cannot get the node addresses that internet access must exclude";
        if (Session is not { Closed.IsCancellationRequested: false } session)
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"{Problem}: no manager is connected");
        }

        using var limit = new CancellationTokenSource(timeout, mailbox.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, session.Closed);
        try
        {
            var client = new ClusterAddresses.ClusterAddressesClient(session.Invoker);
            ListClusterAddressesResponse response = await client.ListAsync(new(), cancellationToken: either.Token);
            return [.. response.Addresses.Select(static address => IPAddress.Parse(address))];
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            throw new TaskControllerException($"{Problem}: the manager does not support this. Upgrade it, or allow specific ranges", e);
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException)
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"{Problem}: the manager did not respond", e);
        }
    }
}
