// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Overload.Host;

/// <summary>The kinds of events. A hold is one attempt of a request, one term of a key or of leader-only work, or one use of a lock.</summary>
internal enum EventKind
{
    /// <summary>A hold starts. Name: the resource. Number: the fencing token. Value: the checkpoint, or the position in the group.</summary>
    Start,

    /// <summary>The cancellation token of a hold is canceled.</summary>
    Cancel,

    /// <summary>A hold ends with a success.</summary>
    Succeed,

    /// <summary>A hold ends with an exception.</summary>
    Abort,

    /// <summary>The cluster has acknowledged a request. Name: the resource.</summary>
    Enqueued,

    /// <summary>The cluster has acknowledged a checkpoint. Name: the resource. Number: the fencing token. Value: the checkpoint.</summary>
    Checkpoint,

    /// <summary>The host has become the leader. Number: the term.</summary>
    Leader,

    /// <summary>The host knows another number of managers than before. Number: this number.</summary>
    Managers,

    /// <summary>The host's role changed. Number: 1 for a manager, 0 for a worker.</summary>
    Role,

    /// <summary>The host received a broadcast message. Number: the sender.</summary>
    Received,

    /// <summary>A work item still waits for a thread of the pool. Number: the seconds since it was queued.</summary>
    PoolBlocked,

    /// <summary>The host uses new knobs. Number: their version.</summary>
    Knobs,

    /// <summary>An entry of the log. Name: the category. Number: the event id. Text: the message.</summary>
    Log,

    /// <summary>The test pauses the host.</summary>
    Pause,

    /// <summary>The test lets the host continue.</summary>
    Resume,

    /// <summary>The host's process exited.</summary>
    Exit,

    /// <summary>All work runs, and the test begins its fault.</summary>
    Fault,

    /// <summary>The test has ended its fault.</summary>
    Healed,
}

/// <summary>One line of an event file. <see cref="EventKind"/> says what the fields mean.</summary>
internal sealed record LabEvent(double Time, int Host, EventKind Kind, string Name = "", long Number = 0, long Value = 0, string Text = "")
{
    /// <summary>Gets the seconds of the monotonic clock, which all processes of a machine share.</summary>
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
