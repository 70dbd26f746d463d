// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Wire-level access to the leader's job services, for tools that need more than <see cref="IJobManager"/>. Thread-safe.</summary>
/// <remarks>Calls are retried during an election, and report errors as a <see cref="SwarmException"/>.</remarks>
public abstract class JobConnection
{
    /// <summary>Creates a connection that calls through a client, without taking ownership of it.</summary>
    public static JobConnection Create(SwarmClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new ClientJobConnection(client);
    }

    /// <summary>Creates a job manager that uses this connection.</summary>
    public IJobManager CreateManager() => new JobManager(this);

    /// <summary>Executes a command at most once. Overlapping calls are batched, and run in call order.</summary>
    public abstract Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken);

    /// <summary>Gets the error for a new job if too many commands are waiting; otherwise, null. Call it before you send a job.</summary>
    public virtual SwarmException? RejectIfOverloaded() => null;

    /// <summary>Makes a read-only call with a generated gRPC client. The delegate may run more than once.</summary>
    public abstract Task<T> ReadAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> read, CancellationToken cancellationToken);

    /// <summary>Lists stored claims, without their data.</summary>
    public abstract Task<IReadOnlyList<Claim>> ListAsync(ListClaimsRequest request, CancellationToken cancellationToken);

    /// <summary>Waits until a job completes, or until <paramref name="isEnough"/> accepts it while it is waiting or running.</summary>
    /// <returns>The job, or null if it is not stored.</returns>
    public abstract Task<Claim?> WatchAsync(string work, string key, Func<Claim, bool> isEnough, CancellationToken cancellationToken);

    /// <summary>Wraps a handler's result. Override it to deserialize results with different JSON settings.</summary>
    public virtual JobResult CreateResult(string text) => new() { Text = text };
}
