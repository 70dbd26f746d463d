// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Core.Internal;

/// <summary>
/// Connects the trace of an API call with the tasks that the call causes. The leader stores the trace as a label of the service. Each new
/// task has a copy of the labels, so the node of the task can continue the trace. Pure functions.
/// </summary>
/// <remarks>
/// The value is a context in the format of W3C (<c>traceparent</c>), a space, and the time of the call in seconds since 1970. SwarmKit has
/// no field for this. Its managers copy labels, too.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TraceLabel
{
    /// <summary>The name of the label.</summary>
    public const string Name = "swarm.ext.v1.trace";

    /// <summary>
    /// The time for which new tasks belong to the trace of the call: 15 min. Later tasks have another reason, for example a failure.
    /// </summary>
    internal static readonly TimeSpan Validity = TimeSpan.FromMinutes(15);

    /// <summary>Sets the label in the labels of a service, or removes an earlier trace.</summary>
    /// <param name="activity">The activity of the API call. Null if nobody collects traces.</param>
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

    /// <summary>Gets the trace to which a task belongs.</summary>
    /// <param name="labels">The labels of the service, as the task contains them. Can be null.</param>
    /// <param name="created">The time at which the task was created.</param>
    /// <returns>The context of the API call. The default value if the task belongs to no trace.</returns>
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
