// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Outcome = Swarm.Api.Ext.PlannedRun.Types.Outcome;

namespace Swarm.Core;

/// <summary>
/// Reads what became of the planned times of batch jobs. The managers store one resource for each batch job with a schedule. Thread-safe.
/// </summary>
public static class ScheduleRecords
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string Kind = "swarm.ext.v1.schedule";

    /// <summary>Describes an entry of the history in words.</summary>
    /// <returns>A text without the last full stop. Example: "2027-01-10 03:30 UTC: ran (run 4)".</returns>
    public static string Describe(PlannedRun entry)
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
        return entry.Reason.Length == 0 ? $"{times}: {outcome}" : $"{times}: {outcome}, because {entry.Reason}";
    }

    /// <summary>Gets the name of the resource of a batch job.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetName(string serviceId) => $"{Kind}.{serviceId}";

    /// <summary>Gets the id of the batch job to which a resource belongs. Null if the resource has another kind.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string? GetServiceId(Resource resource) =>
        resource.Kind == Kind && resource.Annotations?.Name.Split('.') is [.., var id] ? id : null;

    /// <summary>Gets the content of a resource. It is empty if the resource is null or not valid.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ScheduleStatus Read(Resource? resource)
    {
        try
        {
            return resource?.Payload is { } payload && payload.TryRead(out ScheduleStatus? status) ? status : new ScheduleStatus();
        }
        catch (InvalidProtocolBufferException)
        {
            return new ScheduleStatus(); // Another program can have written the resource.
        }
    }

    /// <summary>Formats a planned time.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string Format(Timestamp? time) =>
        time.ToTime() is { } known
            ? known.ToString(known.Second == 0 ? "yyyy-MM-dd HH:mm 'UTC'" : "yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture)
            : "an unknown time";
}
