// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>Reads the specification of <c>inproc</c> tasks.</summary>
internal static class InProcessPayload
{
    // Well below the 49-day timer limit, and longer than any useful grace period.
    private static readonly TimeSpan MaxGrace = TimeSpan.FromDays(1);

    /// <summary>Reads and validates the specification.</summary>
    /// <exception cref="TaskControllerException">The payload is not an <see cref="InProcessSpec"/>, or a value is invalid.</exception>
    public static InProcessSpec Read(ClusterTask task)
    {
        InProcessSpec? spec;
        try
        {
            spec = Unpack(task);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new TaskControllerException("cannot read the work spec: it is not a swarm.ext.v1.InProcessSpec", e);
        }

        if (spec is null)
        {
            throw new TaskControllerException("the payload of an 'inproc' task must be a swarm.ext.v1.InProcessSpec");
        }

        return IsValidGracePeriod(spec.StopGracePeriod)
            ? spec
            : throw new TaskControllerException(
                $"the stop grace period of an 'inproc' task must be between 0 and {MaxGrace.TotalSeconds:0} s"
            );
    }

    /// <summary>Reads the specification. Returns null if <see cref="Read"/> would throw.</summary>
    public static InProcessSpec? TryRead(ClusterTask task)
    {
        try
        {
            return Unpack(task) is { } spec && IsValidGracePeriod(spec.StopGracePeriod) ? spec : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static InProcessSpec? Unpack(ClusterTask task) =>
        task.Spec.Generic.Payload?.TryRead(out InProcessSpec? spec) == true ? spec : null;

    // Check the raw fields, because converting an out-of-range Duration throws.
    private static bool IsValidGracePeriod(Duration? grace) =>
        grace is null || (grace.Seconds >= 0 && grace.Seconds <= MaxGrace.TotalSeconds && grace.Nanos is >= 0 and < 1_000_000_000);
}
