// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The destination of an application's job commands. Register a singleton to replace the cluster with a test double.</summary>
/// <remarks>Implementations must be thread-safe. <see cref="JobPipeline"/> runs the jobs that a sink has collected.</remarks>
public abstract class JobSink
{
    /// <summary>Gets whether delivery is deferred, so that an accepted job might never reach the cluster.</summary>
    internal virtual bool IsDeferred => false;

    /// <summary>Gets the runner, for calls that wait or list.</summary>
    /// <exception cref="InvalidOperationException">This process is not a cluster node.</exception>
    internal virtual ClaimRunner Runner =>
        throw new InvalidOperationException("Waiting for jobs, listing jobs and reading schedules require a running cluster node.");

    /// <summary>Waits until the sink can deliver commands in call order.</summary>
    internal virtual Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Gets the error for a new job if too many commands are waiting; otherwise, null.</summary>
    internal virtual SwarmException? RejectIfOverloaded() => null;

    /// <summary>Executes a command, such as an enqueue or a schedule change. Throw to reject it: the caller gets the exception.</summary>
    public abstract Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken);
}

/// <summary>Sends the commands to the leader.</summary>
internal sealed class ClusterJobSink(ClaimRunner runner) : JobSink
{
    internal override ClaimRunner Runner => runner;

    internal override Task WaitForStartAsync(CancellationToken cancellationToken) => runner.WaitForStartAsync(cancellationToken);

    internal override SwarmException? RejectIfOverloaded() => runner.RejectIfOverloaded();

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
