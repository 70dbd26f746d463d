// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Sends the commands of a process without a node to the managers, in order. Thread-safe.</summary>
internal sealed class RemoteJobSink(SwarmClient client) : JobSink, IAsyncDisposable, IDisposable
{
    public JobConnection Connection { get; } = JobConnection.Create(client);

    public override async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        command.Enqueue?.Job?.TraceParent = Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } id } ? id : "";
        try
        {
            return await Connection.SendAsync(command, cancellationToken);
        }
        catch (Exception e)
            when (e is not SwarmException && !cancellationToken.IsCancellationRequested && ManagerCalls.AsCallError(e) is { } error)
        {
            throw error;
        }
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();

    // A small program often disposes its services synchronously. The connections close by themselves.
    public void Dispose() => _ = DisposeAsync().AsTask();
}
