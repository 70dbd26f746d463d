// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Typed access to cluster objects, including the state that is kept in labels and status messages because SwarmKit's API has no field
/// for it.
/// </summary>
/// <remarks>
/// These methods are thread-safe and never modify their arguments. Returned strings can come from other machines, so pass them through
/// <see cref="UntrustedText.Sanitize"/> before writing them to a terminal.
/// </remarks>
public static partial class SwarmObjectExtensions
{
    /// <summary>Gets the name and labels from an object's spec, or a task's own annotations. Returns null if there are none.</summary>
    public static Annotations? GetAnnotations(this IStoreObject o) =>
        o switch
        {
            Service service => service.Spec?.Annotations,
            Node node => node.Spec?.Annotations,
            Network network => network.Spec?.Annotations,
            Volume volume => volume.Spec?.Annotations,
            Secret secret => secret.Spec?.Annotations,
            Config config => config.Spec?.Annotations,
            Cluster cluster => cluster.Spec?.Annotations,
            ClusterTask task => task.Annotations,
            _ => null,
        };

    /// <summary>Converts a timestamp without throwing. Returns null if it is missing or out of range.</summary>
    public static DateTimeOffset? ToTime(this Timestamp? timestamp) =>
        timestamp is not null
        && timestamp.Seconds is >= -62_135_596_800 and <= 253_402_300_799
        && timestamp.Nanos is >= 0 and <= 999_999_999
            ? timestamp.ToDateTimeOffset()
            : null;

    /// <summary>Converts a duration without throwing. Returns <paramref name="otherwise"/> if it is missing or invalid.</summary>
    public static TimeSpan OrDefault(this Duration? duration, TimeSpan otherwise) =>
        duration is not null
        && duration.Seconds is >= -315_576_000_000 and <= 315_576_000_000
        && duration.Nanos is > -1_000_000_000 and < 1_000_000_000
        && (duration.Seconds == 0 || duration.Nanos == 0 || duration.Seconds < 0 == duration.Nanos < 0)
            ? duration.ToTimeSpan()
            : otherwise;

    /// <summary>Gets the node's status message without its machine-readable tags, or an empty string if there is none.</summary>
    public static string GetDisplayMessage(this NodeStatus? status) => StatusText.WithoutTags(status?.Message);

    /// <summary>Gets the task's status message without its machine-readable tags, or an empty string if there is none.</summary>
    public static string GetDisplayMessage(this ClusterTaskStatus? status) => StatusText.WithoutTags(status?.Message);

    /// <summary>Gets the update's status message without its machine-readable tags, or an empty string if there is none.</summary>
    public static string GetDisplayMessage(this UpdateStatus? status) => StatusText.WithoutTags(status?.Message);

    /// <summary>
    /// Returns a copy that requests the last <paramref name="lines"/> lines of each task. Zero requests only new lines, and a negative
    /// number requests all lines.
    /// </summary>
    /// <remarks>SwarmKit encodes the last N lines as a <see cref="LogSubscriptionOptions.Tail"/> of -N-1, and all lines as 0.</remarks>
    public static LogSubscriptionOptions WithLastLines(this LogSubscriptionOptions options, long lines) =>
        options.WithTail(lines < 0 ? 0 : -lines - 1);

    /// <summary>Gets the line count set by <see cref="WithLastLines"/>, or null if there is no limit.</summary>
    public static int? GetLastLines(this LogSubscriptionOptions options) =>
        options.Tail >= 0 ? null : (int)Math.Min(int.MaxValue, -(options.Tail + 1));
}
