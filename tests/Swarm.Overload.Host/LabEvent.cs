// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Overload.Host;

/// <summary>The kinds of events. A hold is one job attempt, one term of a key or of leader-only work, or one use of a lock.</summary>
internal enum EventKind
{
    /// <summary>A hold starts. Name: the resource. Number: the fencing token. Value: the checkpoint or group position.</summary>
    Start,

    /// <summary>A hold's cancellation token is canceled.</summary>
    Cancel,

    /// <summary>A hold completes successfully.</summary>
    Succeed,

    /// <summary>A hold throws an exception.</summary>
    Abort,

    /// <summary>The cluster has acknowledged a job. Name: the resource.</summary>
    Enqueued,

    /// <summary>The cluster has acknowledged a checkpoint. Name: the resource. Number: the fencing token. Value: the checkpoint.</summary>
    Checkpoint,

    /// <summary>The host has become the leader. Number: the term.</summary>
    Leader,

    /// <summary>The number of managers that the host knows has changed. Number: the new count.</summary>
    Managers,

    /// <summary>The host's role changed. Number: 1 for a manager, 0 for a worker.</summary>
    Role,

    /// <summary>The host received a broadcast message. Number: the sender.</summary>
    Received,

    /// <summary>A work item is still waiting for a thread pool thread. Number: the seconds since it was queued.</summary>
    PoolBlocked,

    /// <summary>The host has applied new knobs. Number: their version.</summary>
    Knobs,

    /// <summary>A log entry. Name: the category. Number: the event ID. Text: the message.</summary>
    Log,

    /// <summary>The test pauses the host.</summary>
    Pause,

    /// <summary>The test resumes the host.</summary>
    Resume,

    /// <summary>The host's process exited.</summary>
    Exit,

    /// <summary>All work is running, and the test injects its fault.</summary>
    Fault,

    /// <summary>The test has cleared its fault.</summary>
    Healed,
}

/// <summary>One line of an event file. <see cref="EventKind"/> documents what the fields mean.</summary>
internal sealed record LabEvent(double Time, int Host, EventKind Kind, string Name = "", long Number = 0, long Value = 0, string Text = "")
{
    /// <summary>Gets the time in seconds on the monotonic clock, which all processes on a machine share.</summary>
    public static double Now => Stopwatch.GetTimestamp() / (double)Stopwatch.Frequency;

    public static LabEvent Parse(string line)
    {
        string[] fields = line.Split('\t', 7);
        return new LabEvent(
            double.Parse(fields[0], CultureInfo.InvariantCulture),
            int.Parse(fields[1], CultureInfo.InvariantCulture),
            Enum.Parse<EventKind>(fields[2]),
            fields[3],
            long.Parse(fields[4], CultureInfo.InvariantCulture),
            long.Parse(fields[5], CultureInfo.InvariantCulture),
            fields[6]
        );
    }

    public string ToLine() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Time:F6}\t{Host}\t{Kind}\t{Name}\t{Number}\t{Value}\t{Text.ReplaceLineEndings(" ")}\n"
        );
}
