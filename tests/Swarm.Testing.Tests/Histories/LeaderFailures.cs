// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// Fails the leader of a simulated cluster after each log entry that a request produces. In-flight entries are committed late. The next
/// leader starts with fresh controllers, reactors and sessions, and must complete the request.
/// </summary>
internal sealed class LeaderFailures
{
    // Requests that produce more entries than this are interrupted at evenly spaced entries.
    private const int MaxFailures = 40;
    private const int Workers = 2;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StableTime = TimeSpan.FromMinutes(1);

    /// <summary>Gets the setup, during which the leader does not fail.</summary>
    public Action<HistoryCluster> Before { get; init; } = static _ => { };

    /// <summary>Gets the request, which the client retries if it gets no response.</summary>
    public required Func<SwarmClient, Task> Request { get; init; }

    /// <summary>Gets the errors that a retry gets if the first attempt succeeded.</summary>
    public SwarmErrorCode[] Repeated { get; init; } = [];

    /// <summary>Gets a function that describes what is still unfinished, or returns null when everything is done.</summary>
    public required Func<HistoryCluster, string?> FindProblem { get; init; }

    /// <summary>Gets the background activity to run every second, such as completing tasks.</summary>
    public Action<HistoryCluster> EachSecond { get; init; } = static _ => { };

    /// <summary>Gets the simulated time within which the request must complete.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Runs the request without a failure, and then once for each entry.</summary>
    public void Run()
    {
        int entries = Run(null);
        Assert.True(entries >= 3, $"the request led to only {entries} entries");
        int distance = 1 + ((entries - 1) / MaxFailures);
        for (int entry = 1; entry <= entries; entry += distance)
        {
            Run(entry);
        }
    }

    private int Run(int? failure)
    {
        using var history = new HistoryCluster(seed: 1, Workers);
        Before(history);
        history.Check();
        ulong start = history.State.Index;
        history.Steps.Add(failure is null ? "the leader does not fail" : $"the leader fails after entry {failure}");

        // Start the call without waiting for it, so that the leader can fail before it responds.
        Task request = Task.CompletedTask;
        history.Cluster.Call(() =>
        {
            request = Request(history.Client);
            return Task.CompletedTask;
        });
        if (failure is { } entry)
        {
            WaitUntil(
                history,
                () => history.State.Index >= start + (ulong)entry || (request.IsCompletedSuccessfully && FindProblem(history) is null),
                $"entry {entry} of the request"
            );
            history.Cluster.LoseLeadership(TimeSpan.Zero);
        }

        WaitUntil(history, () => request.IsCompleted, "the response");
        if (request.Exception?.InnerException is { } error)
        {
            history.Require(failure is not null && error is SwarmException e && MayRepeat(e.Code), error.ToString());
            history.TryCall(() => Request(history.Client), Repeated);
        }

        WaitUntil(history, () => FindProblem(history) is null, "the end of the request");
        int entries = (int)(history.State.Index - start);

        // It must stay finished.
        history.RunFor(StableTime);
        history.Require(FindProblem(history) is null, $"it was finished, but later: {FindProblem(history)}");
        return entries;
    }

    private static bool MayRepeat(SwarmErrorCode code) =>
        code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown;

    private void WaitUntil(HistoryCluster history, Func<bool> condition, string what)
    {
        DateTimeOffset end = history.Cluster.Loop.Now + Timeout;
        while (!history.RunUntil(condition, Second))
        {
            history.Require(history.Cluster.Loop.Now < end, $"not within {Timeout}: {what}. {FindProblem(history)}");
            history.Check();
            EachSecond(history);
        }

        history.Check();
    }
}
