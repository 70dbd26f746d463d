// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Pure functions that format and parse the DNS names of a container on a cluster network.</summary>
/// <remarks>
/// Only the engine knows a standalone container's names, so its node reports them as a tag in the attachment task's status message:
/// <c>started [swarm.names=database,pg,13f106a1b2c3]</c>. A worker can report anything, so the limits also apply when reading.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ContainerNames
{
    /// <summary>The maximum number of names per container and network.</summary>
    public const int MaxCount = 64;

    private const string Tag = "names";
    private const int MaxNameLength = 200;
    private const int MaxLabelLength = 63;
    private const int IdLength = 64;
    private const int ShortIdLength = 12;

    /// <summary>Selects the first <see cref="MaxCount"/> distinct names that are valid in DNS.</summary>
    public static string[] Limit(IEnumerable<string> names) =>
        [.. names.Where(IsValid).Distinct(StringComparer.OrdinalIgnoreCase).Take(MaxCount)];

    /// <summary>Formats the tag to append to the status message.</summary>
    /// <param name="names">The names, starting with the one that reverse lookups return.</param>
    public static string Format(IEnumerable<string> names) => StatusText.CreateTag(Tag, Limit(names));

    /// <summary>Gets the names reported for an attachment task. Other tasks take their names from their spec, and have none.</summary>
    public static string[] Read(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Spec?.Attachment is null ? [] : Limit(StatusText.ReadTag(task.Status?.Message, Tag));
    }

    /// <summary>Gets a container's short ID, which is also its default host name, or an empty string for any other kind of ID.</summary>
    public static string GetShortId(string? containerId) =>
        containerId?.Length == IdLength && containerId.All(char.IsAsciiHexDigitLower) ? containerId[..ShortIdLength] : "";

    private static bool IsValid(string name) =>
        name.Length <= MaxNameLength
        && name.All(static c => c is > ' ' and <= '~' and not '\\')
        && name.Split('.').All(static label => label.Length is > 0 and <= MaxLabelLength);
}
