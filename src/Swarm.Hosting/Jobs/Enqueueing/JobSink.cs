// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Hosting.Internal;

/// <summary>Receives the commands that add jobs: the cluster, the outbox of a database, or a list of a test. Only for other Swarm packages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class JobSink
{
    /// <summary>Gets whether a job may never reach the cluster, although this sink has received it.</summary>
    public virtual bool StoresLater => false;

    /// <summary>Gets whether this sink belongs to a test, and no node runs.</summary>
    public virtual bool IsFake => false;

    /// <summary>Gets the runner, for calls that wait or list.</summary>
    /// <exception cref="InvalidOperationException">This program has no node.</exception>
    internal virtual ClaimRunner Runner =>
        throw new InvalidOperationException("To wait for jobs, to list them, or to read schedules, a program needs a running node.");

    /// <summary>Waits until commands are received in the order of their calls.</summary>
    public virtual Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Receives a command. It throws if the command is rejected.</summary>
    public abstract Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken);
}

/// <summary>Sends the commands to the leader.</summary>
internal sealed class ClusterJobSink(ClaimRunner runner) : JobSink
{
    internal override ClaimRunner Runner => runner;

    public override Task WaitForStartAsync(CancellationToken cancellationToken) => runner.WaitForStartAsync(cancellationToken);

    public override async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        if (command.Enqueue?.Job is null)
        {
            return await runner.SendAsync(command, cancellationToken);
        }

        using JobTelemetry operation = JobTelemetry.StartSend(command, runner);
        try
        {
            return await runner.SendAsync(command, cancellationToken);
        }
        catch (Exception e)
        {
            operation.Fail(e);
            throw;
        }
    }
}
