// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// Lets the leader of a simulated cluster fail after each log entry that follows from a request. Entries in flight are committed late. The next
/// leader has new controllers, reactors and sessions. It must finish the request.
/// </summary>
internal sealed class LeaderFailures
{
    // Requests that cause more entries are interrupted at evenly spaced entries.
    private const int MaxFailures = 40;
    private const int Workers = 2;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StableTime = TimeSpan.FromMinutes(1);

    /// <summary>Gets the preparation, during which the leader does not fail.</summary>
    public Action<HistoryCluster> Before { get; init; } = static _ => { };

    /// <summary>Gets the request. A client repeats it if it gets no response.</summary>
    public required Func<SwarmClient, Task> Request { get; init; }

    /// <summary>Gets the errors that a repeated request gets if the first attempt has succeeded.</summary>
    public SwarmErrorCode[] Repeated { get; init; } = [];

    /// <summary>Gets a function that returns what is not finished yet; null if everything is finished.</summary>
    public required Func<HistoryCluster, string?> FindProblem { get; init; }

    /// <summary>Gets the work that happens meanwhile, for example tasks that complete. It runs each second.</summary>
    public Action<HistoryCluster> EachSecond { get; init; } = static _ => { };

    /// <summary>Gets the simulated time in which the request must be finished.</summary>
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

        // The call only starts here. So the leader can fail before it responds.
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
