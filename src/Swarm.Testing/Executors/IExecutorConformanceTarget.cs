// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// Adapts an executor to the conformance suite: it creates the executor, builds task specs and independently observes the workloads. A
/// target's executors share one storage location, such as a directory or a daemon, and use it one at a time. Members are never called
/// concurrently.
/// </summary>
public interface IExecutorConformanceTarget
{
    /// <summary>Gets the features the executor supports. The value must not change.</summary>
    ConformanceFeatures Features { get; }

    /// <summary>Gets the time provider for timeouts. The default is the system clock.</summary>
    TimeProvider Time => TimeProvider.System;

    /// <summary>
    /// Gets how long a call may take before the case fails. Passing runs never wait this long. The default is 2 minutes and the minimum is
    /// 1 second.
    /// </summary>
    TimeSpan Timeout => TimeSpan.FromMinutes(2);

    /// <summary>
    /// Gets the ID of the node that tasks are assigned to. It must not change, and must be unique among targets that use a daemon
    /// concurrently. The default is <c>conformance-node</c>.
    /// </summary>
    string NodeId => "conformance-node";

    /// <summary>Creates an executor on the target's storage, as an agent does at startup.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The executor, which is later passed to <see cref="DetachAsync"/>.</returns>
    ValueTask<IExecutor> CreateExecutorAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Detaches an executor as if its agent had crashed. The executor must stop monitoring its workloads and release its storage. With
    /// <see cref="ConformanceFeatures.Adoption"/>, workloads keep running; otherwise, this method must kill them. Called after each case
    /// and to simulate crashes, possibly while controller calls are in flight.
    /// </summary>
    /// <param name="executor">An executor from <see cref="CreateExecutorAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when a new executor can be created.</returns>
    ValueTask DetachAsync(IExecutor executor, CancellationToken cancellationToken);

    /// <summary>Builds a task spec for the executor's runtime.</summary>
    /// <param name="taskId">The task ID, which is unique across all cases.</param>
    /// <param name="work">The required workload behavior, limited to the supported <see cref="Features"/>.</param>
    /// <returns>
    /// A new spec. The workload must become visible to <see cref="ObserveAsync"/>, but only after it has finished any setup, such as
    /// ignoring stop signals.
    /// </returns>
    TaskSpec BuildSpec(string taskId, ConformanceWork work);

    /// <summary>Creates a command to run inside a task. Required for <see cref="ConformanceFeatures.Commands"/>.</summary>
    /// <param name="work">What the command must do. <see cref="ObserveAsync"/> must not count it.</param>
    /// <returns>The program and its arguments.</returns>
    IReadOnlyList<string> BuildCommand(ConformanceWork work) =>
        throw new NotSupportedException("Implement BuildCommand, or remove ConformanceFeatures.Commands from the target.");

    /// <summary>Gets a TCP port that is free inside a task. Implement this if tasks share the machine's network.</summary>
    /// <returns>The port. The default implementation returns 18081.</returns>
    int GetFreePort() => 18081;

    /// <summary>
    /// Observes a task's workload independently of the executor, for example by counting processes, reading a file it writes or querying a
    /// daemon.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The workload's current state.</returns>
    ValueTask<WorkObservation> ObserveAsync(ClusterTask task, CancellationToken cancellationToken);
}
