// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>The result of a <see cref="ClusterScenario"/>.</summary>
/// <param name="Seed">The seed of the scenario.</param>
/// <param name="TraceHash">The hash of all events. It is the same in every run of the same build.</param>
/// <param name="Steps">The number of steps of the simulation.</param>
/// <param name="ConvergedAfter">The simulated time from the end of the faults to convergence.</param>
/// <param name="TasksStarted">The number of tasks that were started.</param>
/// <param name="MessagesSent">The number of messages between hosts.</param>
/// <param name="MessagesLost">The number of these messages that were lost.</param>
/// <param name="Changes">The number of objects that were created, updated and removed in the store.</param>
/// <param name="SecretsRead">The number of tasks that found their secret when they started.</param>
/// <param name="Faults">The number of requests and faults of each kind, by name.</param>
public sealed record ClusterScenarioResult(
    ulong Seed,
    ulong TraceHash,
    long Steps,
    TimeSpan ConvergedAfter,
    int TasksStarted,
    long MessagesSent,
    long MessagesLost,
    long Changes,
    long SecretsRead,
    IReadOnlyDictionary<string, long> Faults
);
