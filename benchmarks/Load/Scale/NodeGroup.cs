// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Swarm.Api;

namespace Load.Scale;

/// <summary>The settings of a node process, which hosts every <c>Groups</c>-th node starting at <c>Index</c>.</summary>
internal sealed record GroupSettings(
    int Index,
    int Groups,
    int Nodes,
    int Joins,
    bool AllStates,
    bool IsSwarmKit,
    bool IsImpatient,
    string Token,
    string[] Managers,
    byte[] Tls
);

/// <summary>A request for the nodes numbered <c>From</c> through <c>To</c> - 1.</summary>
internal sealed record GroupRequest(GroupAction Action, int From = 0, int To = 0, Measured Measured = Measured.Nothing);

/// <summary>
/// Node counters. Tasks on drained nodes count as <c>Draining</c> instead of <c>Running</c>. <c>Assigned</c> counts every task that was
/// ever assigned and is meant to keep running.
/// </summary>
internal sealed record GroupStatus(
    int Sessions,
    int Running,
    int Draining,
    int Assigned,
    int Samples,
    int Late,
    int Reopened,
    long Bytes,
    double[] Delays,
    string? Error
);

internal enum GroupAction
{
    Status,
    Begin,
    End,
    Join,
    Drain,
    Kill,
}

internal enum Measured
{
    Nothing,
    Join,
    Heartbeat,
    Assigned,
    LastState,
}

/// <summary>The nodes in one child process. Each input line is a request, and each output line is a status.</summary>
internal sealed class NodeGroup(GroupSettings settings)
{
    public const string Command = "node-group";

    private readonly ConcurrentQueue<double> _delays = [];
    private volatile Measured _measured;
    private int _late;
    private int _reopened;
    private int _assigned;

    public GroupSettings Settings => settings;

    public NodeTLSInfo Tls { get; } = NodeTLSInfo.Parser.ParseFrom(settings.Tls);

    /// <summary>Limits how many nodes join or connect at once. A node holds its slot until its session's TLS handshake completes.</summary>
    public SemaphoreSlim Slots { get; } = new(settings.Joins);

    /// <summary>Gets the step's start timestamp. The <see cref="Stopwatch"/> clock is shared by all processes on a machine.</summary>
    public long StepStart { get; private set; }

    public string? LastError { get; set; }

    /// <summary>Runs until standard input closes, so that this process exits with its parent.</summary>
    public static void Serve()
    {
        GroupSettings settings = JsonSerializer.Deserialize<GroupSettings>(Console.ReadLine() ?? "")!;
        var group = new NodeGroup(settings);
        ThinNode[] nodes =
        [
            .. Enumerable.Range(0, settings.Nodes).Where(n => n % settings.Groups == settings.Index).Select(n => new ThinNode(n, group)),
        ];

        while (Console.ReadLine() is { } line)
        {
            Console.WriteLine(JsonSerializer.Serialize(group.Execute(JsonSerializer.Deserialize<GroupRequest>(line)!, nodes)));
        }
    }

    public void Record(Measured what, long start)
    {
        if (what == _measured)
        {
            _delays.Enqueue(Math.Round(Stopwatch.GetElapsedTime(Math.Max(start, StepStart)).TotalMilliseconds, 2));
        }
    }

    public void CountAssigned() => Interlocked.Increment(ref _assigned);

    public void CountLateHeartbeat() => Interlocked.Increment(ref _late);

    public void CountReopenedSession() => Interlocked.Increment(ref _reopened);

    private GroupStatus Execute(GroupRequest request, ThinNode[] nodes)
    {
        if (request.Action == GroupAction.Begin)
        {
            _delays.Clear();
            StepStart = Stopwatch.GetTimestamp();
            _measured = request.Measured;
            LastError = null;
        }

        int sessions = 0;
        int running = 0;
        int draining = 0;
        foreach (ThinNode node in nodes)
        {
            switch (node.Number >= request.From && node.Number < request.To ? request.Action : GroupAction.Status)
            {
                case GroupAction.Join:
                    _ = Task.Run(node.RunAsync);
                    break;
                case GroupAction.Drain:
                    node.IsDrained = true;
                    break;
                case GroupAction.Kill:
                    node.Dispose();
                    break;
            }

            if (!node.IsKilled)
            {
                sessions += node.HasSession && !node.IsLate ? 1 : 0;
                (node.IsDrained ? ref draining : ref running) += node.Tasks.Running;
            }
        }

        double[] delays = request.Action == GroupAction.End ? [.. _delays] : [];
        return new(sessions, running, draining, _assigned, _delays.Count, _late, _reopened, LoadChannels.Bytes, delays, LastError);
    }
}
