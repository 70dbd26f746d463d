// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Sends commands to the managers in order, from a process that is not a cluster node. Thread-safe.</summary>
internal sealed class RemoteJobSink(SwarmClient client) : JobSink, IAsyncDisposable, IDisposable
{
    public JobConnection Connection { get; } = JobConnection.Create(client);

    internal override SwarmException? RejectIfOverloaded() => Connection.RejectIfOverloaded();

    public override async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        command.Enqueue?.Job?.TraceParent = JobTelemetry.CurrentTraceParent ?? "";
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

    // Small applications often dispose their services synchronously. The connections close in the background.
    public void Dispose() => _ = DisposeAsync().AsTask();
}
