// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>The result of a <see cref="ClusterScenario"/>.</summary>
/// <param name="Seed">The scenario's seed.</param>
/// <param name="TraceHash">A hash of all events, which is reproducible for a given seed and build.</param>
/// <param name="Steps">The number of simulation steps.</param>
/// <param name="ConvergedAfter">The simulated time taken to converge after faults stopped.</param>
/// <param name="TasksStarted">The number of tasks that were started.</param>
/// <param name="MessagesSent">The number of messages sent between hosts.</param>
/// <param name="MessagesLost">The number of messages lost.</param>
/// <param name="Changes">The total number of store creates, updates and removals.</param>
/// <param name="SecretsRead">The number of tasks that found their secret when they started.</param>
/// <param name="Faults">The number of requests and faults of each kind, by name.</param>
internal sealed record ClusterScenarioResult(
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
