// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// A service label that delays stopping a task, giving clients and gateways time to route new requests elsewhere. Thread-safe.
/// </summary>
/// <remarks>
/// SwarmKit's API has no field for this setting. Managers that do not recognize the label preserve it, and Docker Engine ignores it.
/// Changes affect only new tasks.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StopDelay
{
    /// <summary>The name of the label. Its value is a number of seconds from 0 to 300, for example <c>2</c> or <c>0.5</c>.</summary>
    public const string Label = "swarm.ext.v1.stop-delay";

    /// <summary>Gets a task's stop delay.</summary>
    /// <returns>The delay, or zero if the label is missing or invalid.</returns>
    public static TimeSpan Get(ClusterTask task) =>
        Find(task.ServiceAnnotations) is { } text ? TryParse(text) ?? TimeSpan.Zero : TimeSpan.Zero;

    /// <summary>Validates a service's stop delay label.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label is invalid. The message gives the allowed range.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (Find(annotations) is { } text && TryParse(text) is null)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"invalid value \"{text}\" for label {Label}: use a number of seconds from 0 to {Format(SwarmDefaults.MaxStopDelay)}, "
                    + "without a unit"
            );
        }
    }

    /// <summary>Formats the label value.</summary>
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
