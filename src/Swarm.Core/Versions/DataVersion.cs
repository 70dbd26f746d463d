// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core;

/// <summary>Identifies one version of a secret or config. Data is immutable, so each version is a separate object. Thread-safe.</summary>
/// <remarks>
/// The first version is an ordinary secret or config, such as <c>password</c>. Later versions are named <c>password.v2</c>,
/// <c>password.v3</c> and so on, and are marked with two labels because SwarmKit's API has no versioning fields. Managers that don't
/// recognize the labels preserve them.
/// </remarks>
/// <param name="Name">The name of the first version, which is the base name for all versions.</param>
/// <param name="Number">The version number, starting at 1.</param>
public readonly record struct DataVersion(string Name, int Number)
{
    /// <summary>The label that holds the first version's name.</summary>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NameLabel = "swarm.ext.v1.version-of";

    /// <summary>The label that holds the version number (2 or higher).</summary>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NumberLabel = "swarm.ext.v1.version";

    /// <summary>A config label that, when <c>true</c>, lets any node read the latest version even if none of its tasks use it.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string SharedLabel = "swarm.ext.v1.shared";

    private const string Separator = ".v";

    /// <summary>Gets the name of the object that contains this version.</summary>
    public string ObjectName => Number <= 1 ? Name : Name + Separator + Number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Gets the version of a secret or config from its annotations.</summary>
    /// <param name="annotations">The annotations of a secret or config, or null.</param>
    /// <returns>The version. An object without version labels is treated as version 1.</returns>
    public static DataVersion Of(Annotations? annotations) =>
        annotations is not null && ReadLabels(annotations) is { } version && version.IsNameOf(annotations)
            ? version
            : new DataVersion(annotations?.Name ?? "", 1);

    /// <summary>Sorts the versions of a secret or config from oldest to newest.</summary>
    /// <remarks>
    /// Versions are ordered by number, with one exception: a client that is unaware of versioning may delete and recreate just the first
    /// version. The recreated object is still number 1, but sorts after the versions that predate it.
    /// </remarks>
    /// <typeparam name="T">The secret or config type.</typeparam>
    /// <param name="versions">The versions of one secret or config, as stored, in any order.</param>
    /// <returns>The versions, oldest first.</returns>
    public static IReadOnlyList<T> Sort<T>(IEnumerable<T> versions)
        where T : class, IStoreObject
    {
        T[] sorted = [.. versions.OrderBy(static v => Of(v.GetAnnotations()).Number)];
        if (sorted.Length < 2 || Of(sorted[0].GetAnnotations()).Number > 1)
        {
            return sorted;
        }

        T first = sorted[0];
        ILookup<bool, T> others = sorted.Skip(1).ToLookup(v => IsCreatedAfter(first, v));
        return [.. others[true], first, .. others[false]];
    }

    /// <summary>Gets the version that follows the highest existing version of a secret or config.</summary>
    /// <typeparam name="T">The secret or config type.</typeparam>
    /// <param name="versions">The versions of one secret or config, in any order. Must not be empty.</param>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static DataVersion GetNext<T>(IEnumerable<T> versions)
        where T : class, IStoreObject
    {
        DataVersion highest = versions.Select(static v => Of(v.GetAnnotations())).MaxBy(static v => v.Number);
        return highest with { Number = highest.Number + 1 };
    }

    /// <summary>Checks whether a name matches either an object's name or the name of its first version.</summary>
    /// <param name="annotations">The annotations of a secret or config, or null.</param>
    /// <param name="name">The name to match, ignoring case.</param>
    /// <returns>True if the name refers to the object.</returns>
    public static bool IsNamed(Annotations? annotations, string name) =>
        string.Equals(annotations?.Name, name, StringComparison.OrdinalIgnoreCase)
        || string.Equals(Of(annotations).Name, name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Checks, by name alone, whether an object could be a version of the given secret or config.</summary>
    /// <param name="objectName">The name of the object, for example <c>password.v2</c>.</param>
    /// <param name="name">The name of the first version, for example <c>password</c>.</param>
    /// <returns>True if the names are equal or differ only by a version suffix.</returns>
    public static bool MatchesBaseName(string objectName, string name)
    {
        ArgumentNullException.ThrowIfNull(objectName);
        string prefix = GetNamePrefix(name);
        return string.Equals(objectName, name, StringComparison.OrdinalIgnoreCase)
            || (
                objectName.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
                && int.TryParse(objectName.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out _)
            );
    }

    /// <summary>Gets the name prefix shared by all versions after the first.</summary>
    /// <param name="name">The name of the first version.</param>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetNamePrefix(string name) => name + Separator;

    /// <summary>Checks whether an object's version labels are consistent with its name.</summary>
    /// <param name="annotations">The annotations of a secret or config, or null.</param>
    /// <returns>True if the labels match or are absent.</returns>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsValid(Annotations? annotations) =>
        annotations is null
        || (!annotations.Labels.ContainsKey(NameLabel) && !annotations.Labels.ContainsKey(NumberLabel))
        || (ReadLabels(annotations) is { } version && version.IsNameOf(annotations));

    /// <summary>Sets an object's name and labels to identify it as this version.</summary>
    /// <param name="annotations">The annotations of a new secret or config, modified in place.</param>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ApplyTo(Annotations annotations)
    {
        ArgumentNullException.ThrowIfNull(annotations);
        annotations.Name = ObjectName;
        annotations.Labels.Remove(NameLabel);
        annotations.Labels.Remove(NumberLabel);
        if (Number > 1)
        {
            annotations.Labels[NameLabel] = Name;
            annotations.Labels[NumberLabel] = Number.ToString(CultureInfo.InvariantCulture);
        }
    }

    /// <summary>
    /// Gets the secrets or configs whose latest version a service follows, given its annotations. The names are those of the first
    /// versions, in ordinal order.
    /// </summary>
    public static IReadOnlyList<string> GetFollowed(Annotations? annotations, ResourceType type)
    {
        if (annotations is null || annotations.Labels.Count == 0)
        {
            return [];
        }

        string prefix = LatestVersions.GetPrefix(type);
        var names = new List<string>();
        foreach ((string label, string value) in annotations.Labels)
        {
            if (value == LatestVersions.Value && label.Length > prefix.Length && label.StartsWith(prefix, StringComparison.Ordinal))
            {
                names.Add(label[prefix.Length..]);
            }
        }

        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <summary>Replaces the list that <see cref="GetFollowed"/> returns, modifying the service's annotations in place.</summary>
    public static void SetFollowed(Annotations annotations, ResourceType type, IEnumerable<string> names)
    {
        ArgumentNullException.ThrowIfNull(annotations);
        ArgumentNullException.ThrowIfNull(names);
        foreach (string name in GetFollowed(annotations, type))
        {
            annotations.Labels.Remove(GetFollowLabel(type, name));
        }

        foreach (string name in names)
        {
            annotations.Labels[GetFollowLabel(type, name)] = LatestVersions.Value;
        }
    }

    /// <summary>Gets the label that makes a service follow the latest version of a secret or config.</summary>
    /// <remarks>Intended only for use by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetFollowLabel(ResourceType type, string name) => LatestVersions.GetPrefix(type) + name;

    // Prefer log order to timestamps, since manager clocks can be skewed: an object last written before another was created must be the
    // older one. The other object's creation index is known only if it has never been updated.
    private static bool IsCreatedAfter(IStoreObject first, IStoreObject other)
    {
        if (first.Meta is not { } firstMeta || other.Meta is not { } otherMeta)
        {
            return false;
        }

        bool isEarlierInLog = Equals(otherMeta.CreatedAt, otherMeta.UpdatedAt) && firstMeta.Version?.Index < otherMeta.Version?.Index;
        return !isEarlierInLog && firstMeta.CreatedAt.ToTime() > otherMeta.CreatedAt.ToTime();
    }

    private static DataVersion? ReadLabels(Annotations annotations) =>
        annotations.Labels.TryGetValue(NameLabel, out string? name)
        && name.Length > 0
        && annotations.Labels.TryGetValue(NumberLabel, out string? text)
        && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        && number > 1
            ? new DataVersion(name, number)
            : null;

    private bool IsNameOf(Annotations annotations) => string.Equals(ObjectName, annotations.Name, StringComparison.OrdinalIgnoreCase);
}
