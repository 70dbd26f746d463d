// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// Gives the test kit access to the executor under test. Creates the executor, defines the work of tasks, and observes this work from
/// outside. Each target has one storage location, for example a directory or a daemon. All its executors use this location, one after the
/// other. The kit calls one member at a time.
/// </summary>
public interface IExecutorConformanceTarget
{
    /// <summary>The features of the executor. This value must not change.</summary>
    ConformanceFeatures Features { get; }

    /// <summary>The clock for timeouts. Default: the system clock.</summary>
    TimeProvider Time => TimeProvider.System;

    /// <summary>
    /// The timeout for each call. Calls that take longer fail. Successful runs never wait this long. Default: 2 min. Minimum: 1 s.
    /// </summary>
    TimeSpan Timeout => TimeSpan.FromMinutes(2);

    /// <summary>
    /// The id of the node that has the tasks. This value must not change. Default: <c>conformance-node</c>. If several targets use the same
    /// daemon at the same time, each target needs its own node id.
    /// </summary>
    string NodeId => "conformance-node";

    /// <summary>Creates an executor for the storage location of the target, like an agent that starts.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The executor. <see cref="DetachAsync"/> ends it.</returns>
    ValueTask<IExecutor> CreateExecutorAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Ends an executor like a crash of its agent. The executor must stop observing its work and release the storage location. With
    /// <see cref="ConformanceFeatures.Adoption"/>, the work continues. Without it, end the work in this method, as a crash does. The kit
    /// calls this method to simulate a crash, possibly during other calls, and at the end of each case.
    /// </summary>
    /// <param name="executor">An executor from <see cref="CreateExecutorAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when a new executor can be created.</returns>
    ValueTask DetachAsync(IExecutor executor, CancellationToken cancellationToken);

    /// <summary>Creates the specification of a task in the format of the runtime.</summary>
    /// <param name="taskId">The id of the task. It is unique in all cases.</param>
    /// <param name="work">What the work must do. Uses only the available <see cref="Features"/>.</param>
    /// <returns>A new specification. <see cref="ObserveAsync"/> must be able to find the work. The work must be visible only after it is
    /// set up, for example after it ignores stop requests.</returns>
    TaskSpec BuildSpec(string taskId, ConformanceWork work);

    /// <summary>Creates a command to run inside a task. Required for <see cref="ConformanceFeatures.Commands"/>.</summary>
    /// <param name="work">What the command must do. <see cref="ObserveAsync"/> must not count it.</param>
    /// <returns>The program and its arguments.</returns>
    IReadOnlyList<string> BuildCommand(ConformanceWork work) =>
        throw new NotSupportedException("Implement BuildCommand, or remove ConformanceFeatures.Commands from the target.");

    /// <summary>Gets a TCP port that is free inside a task. Implement this if tasks share the machine's network.</summary>
    /// <returns>The port. Default: 18081.</returns>
    int GetFreePort() => 18081;

    /// <summary>
    /// Observes the work of a task from outside. For example, counts processes, reads a file that the work writes, or queries a daemon.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The current state of the work.</returns>
    ValueTask<WorkObservation> ObserveAsync(ClusterTask task, CancellationToken cancellationToken);
}
