// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// The time from the decision to stop a running task until its node stops it. In this time, clients and gateways learn that the task will
/// stop, and send new requests to other tasks. A label of the service contains the time. Thread-safe.
/// </summary>
/// <remarks>
/// SwarmKit's API has no field for this setting. Managers that do not know the label keep it. Docker Engines ignore it. A change applies to
/// new tasks.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StopDelay
{
    /// <summary>The name of the label. Its value is a number of seconds from 0 to 300, for example <c>2</c> or <c>0.5</c>.</summary>
    public const string Label = "swarm.ext.v1.stop-delay";

    /// <summary>Gets the delay of a task.</summary>
    /// <returns>The delay. Zero if the service does not have the label, or if its value is invalid.</returns>
    public static TimeSpan Get(ClusterTask task) =>
        Find(task.ServiceAnnotations) is { } text ? TryParse(text) ?? TimeSpan.Zero : TimeSpan.Zero;

    /// <summary>Validates the label of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (Find(annotations) is { } text && TryParse(text) is null)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the label {Label} is \"{text}\": use a number of seconds from 0 to {Format(SwarmDefaults.MaxStopDelay)}, without a unit"
            );
        }
    }

    /// <summary>Creates the value of the label.</summary>
    /// <param name="delay">The delay, from zero to <see cref="SwarmDefaults.MaxStopDelay"/>.</param>
    /// <returns>The number of seconds.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The delay is out of range.</exception>
    public static string Format(TimeSpan delay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, SwarmDefaults.MaxStopDelay);
        return LabelValues.FormatSeconds(delay);
    }

    private static string? Find(Annotations? annotations) => LabelValues.Find(annotations, Label);

    private static TimeSpan? TryParse(string text) => LabelValues.ParseSeconds(text, TimeSpan.Zero, SwarmDefaults.MaxStopDelay);
}
