// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Core.Internal;

/// <summary>
/// Pure functions that propagate trace context from an API call to the resulting tasks. The leader stores the context in a service label,
/// which new tasks inherit so that their nodes can continue the trace.
/// </summary>
/// <remarks>
/// The value is a W3C <c>traceparent</c> followed by a space and the call's Unix time in seconds. SwarmKit has no field for this, but its
/// managers also copy labels to tasks.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TraceLabel
{
    /// <summary>The name of the label.</summary>
    public const string Name = "swarm.ext.v1.trace";

    /// <summary>
    /// How long new tasks are attributed to the call's trace: 15 minutes. Later tasks are assumed to have another cause, such as a failure.
    /// </summary>
    internal static readonly TimeSpan Validity = TimeSpan.FromMinutes(15);

    /// <summary>Stores the trace context in a service's labels, or clears it if the activity is not being recorded.</summary>
    /// <param name="activity">The API call's activity, or null if tracing is disabled.</param>
    /// <param name="now">The time of the call.</param>
    public static void Set(IDictionary<string, string> labels, Activity? activity, DateTimeOffset now)
    {
        if (activity is { Recorded: true, IdFormat: ActivityIdFormat.W3C })
        {
            labels[Name] = string.Create(CultureInfo.InvariantCulture, $"{activity.Id} {now.ToUnixTimeSeconds()}");
        }
        else
        {
            labels.Remove(Name);
        }
    }

    /// <summary>Gets the trace context for a task.</summary>
    /// <param name="labels">The task's copy of the service labels, or null.</param>
    /// <param name="created">The task's creation time.</param>
    /// <returns>The API call's context, or the default value if the task is not part of a trace.</returns>
    public static ActivityContext Read(IDictionary<string, string>? labels, DateTimeOffset created)
    {
        if (labels is null || !labels.TryGetValue(Name, out string? value))
        {
            return default;
        }

        int space = value.IndexOf(' ', StringComparison.Ordinal);
        return
            space > 0
            && long.TryParse(value.AsSpan(space + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long seconds)
            && created.ToUnixTimeSeconds() - seconds <= (long)Validity.TotalSeconds
            && ActivityContext.TryParse(value[..space], null, isRemote: true, out ActivityContext context)
            ? context
            : default;
    }
}
