// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

namespace Swarm.Core;

/// <summary>Reads the run history of scheduled batch jobs. Managers store one resource per scheduled job. Thread-safe.</summary>
public static class ScheduleRecords
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string Kind = "swarm.ext.v1.schedule";

    /// <summary>Formats a history entry for display.</summary>
    /// <returns>A message without a trailing period, such as "2027-01-10 03:30 UTC: ran (run 4)".</returns>
    public static string Describe(ScheduleOccurrence entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        string count = entry.HasMore ? $"at least {entry.Count}" : $"{entry.Count}";
        string times =
            entry.Count > 1
                ? $"{count} times from {Format(entry.Times?.First)} to {Format(entry.Times?.Last)}"
                : Format(entry.Times?.First);
        string outcome = entry.Outcome switch
        {
            Outcome.Running => $"started (run {entry.Run})",
            Outcome.Ran => $"ran (run {entry.Run})",
            Outcome.Failed => $"failed (run {entry.Run})",
            Outcome.Missed => "missed",
            _ => "skipped",
        };
        return entry.Reason.Length == 0 ? $"{times}: {outcome}" : $"{times}: {outcome} because {entry.Reason}";
    }

    /// <summary>Gets the name of a batch job's schedule resource.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetName(string serviceId) => $"{Kind}.{serviceId}";

    /// <summary>Gets the ID of the batch job that owns a resource, or null if the resource is of a different kind.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string? GetServiceId(Resource resource) =>
        resource.Kind == Kind && resource.Annotations?.Name.Split('.') is [.., var id] ? id : null;

    /// <summary>Reads the status from a resource, or returns an empty status if the resource is null or invalid.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ScheduleStatus Read(Resource? resource)
    {
        try
        {
            return resource?.Payload is { } payload && payload.TryRead(out ScheduleStatus? status) ? status : new ScheduleStatus();
        }
        catch (InvalidProtocolBufferException)
        {
            return new ScheduleStatus(); // Another program may have written the resource.
        }
    }

    /// <summary>Formats a scheduled time.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string Format(Timestamp? time) =>
        time.ToTime() is { } known
            ? known.ToString(known.Second == 0 ? "yyyy-MM-dd HH:mm 'UTC'" : "yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture)
            : "an unknown time";
}
