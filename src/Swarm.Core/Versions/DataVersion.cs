// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core;

/// <summary>Identifies one version of a secret or config. Data is immutable, so each version is a separate object. Thread-safe.</summary>
/// <remarks>
/// The first version is an ordinary secret or config, for example <c>password</c>. The next versions have the names <c>password.v2</c>,
/// <c>password.v3</c> and so on, and two labels. SwarmKit's API has no fields for versions. Managers that do not know the labels keep them.
/// </remarks>
/// <param name="Name">The name of the first version. All versions share it.</param>
/// <param name="Number">The number of the version, from 1.</param>
public readonly record struct DataVersion(string Name, int Number)
{
    /// <summary>The label with the name of the first version.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NameLabel = "swarm.ext.v1.version-of";

    /// <summary>The label with the number of the version: 2 or higher.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NumberLabel = "swarm.ext.v1.version";

    private const string Separator = ".v";

    /// <summary>Gets the name of the object that contains this version.</summary>
    public string ObjectName => Number <= 1 ? Name : Name + Separator + Number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Gets the version that an object contains.</summary>
    /// <param name="annotations">The annotations of a secret or config, or null.</param>
    /// <returns>The version. An object without the labels is the first version of its own name.</returns>
    public static DataVersion Of(Annotations? annotations) =>
        annotations is not null && ReadLabels(annotations) is { } version && version.IsNameOf(annotations)
            ? version
            : new DataVersion(annotations?.Name ?? "", 1);

    /// <summary>Sorts the versions of a secret or config. The last one is the latest version.</summary>
    /// <remarks>
    /// The numbers decide, with one exception. A client that does not know versions can remove only the first version, and create a new
    /// object with this name. The new object has the number 1 again, but it is newer than the versions that are left.
    /// </remarks>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="versions">The versions of one secret or config, as stored, in any order.</param>
    /// <returns>The versions, the oldest first.</returns>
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

    /// <summary>Gets the next version of a secret or config. Its number is higher than the numbers of all existing versions.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="versions">The versions of one secret or config, in any order. At least one.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static DataVersion GetNext<T>(IEnumerable<T> versions)
        where T : class, IStoreObject
    {
        DataVersion highest = versions.Select(static v => Of(v.GetAnnotations())).MaxBy(static v => v.Number);
        return highest with { Number = highest.Number + 1 };
    }

    /// <summary>Checks whether a program can use a name for an object: the name of the object itself, or of its first version.</summary>
    /// <param name="annotations">The annotations of a secret or config, or null.</param>
    /// <param name="name">The name, in any case.</param>
    /// <returns>True if the name belongs to the object.</returns>
    public static bool IsNamed(Annotations? annotations, string name) =>
        string.Equals(annotations?.Name, name, StringComparison.OrdinalIgnoreCase)
        || string.Equals(Of(annotations).Name, name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Checks whether a name can be the name of a version, without access to its object.</summary>
    /// <param name="objectName">The name of the object, for example <c>password.v2</c>.</param>
    /// <param name="name">The name of the first version, for example <c>password</c>.</param>
    /// <returns>True if the names are equal, or if only the number of a version follows.</returns>
    public static bool HasNameOf(string objectName, string name)
    {
        ArgumentNullException.ThrowIfNull(objectName);
        string prefix = GetNamePrefix(name);
        return string.Equals(objectName, name, StringComparison.OrdinalIgnoreCase)
            || (
                objectName.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
                && int.TryParse(objectName.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out _)
            );
    }

    /// <summary>Gets the prefix of the names of all versions except the first.</summary>
    /// <param name="name">The name of the first version.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetNamePrefix(string name) => name + Separator;

    /// <summary>Checks whether the labels of a version match the name of its object.</summary>
    /// <param name="annotations">The annotations of a secret or config, or null.</param>
    /// <returns>True also for an object without the labels.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsValid(Annotations? annotations) =>
        annotations is null
        || (!annotations.Labels.ContainsKey(NameLabel) && !annotations.Labels.ContainsKey(NumberLabel))
        || (ReadLabels(annotations) is { } version && version.IsNameOf(annotations));

    /// <summary>Sets the name and the labels of the object that contains this version.</summary>
    /// <param name="annotations">The annotations of a new secret or config. They change in place.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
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

    /// <summary>Gets the service label that follows a secret or config.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetFollowLabel(ResourceType type, string name) => LatestVersions.GetPrefix(type) + name;

    // The clocks of two managers can differ, but the positions in the log cannot: an object whose last write is older than the creation of
    // another object was created earlier. The position of the creation is known only if the other object never changed.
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
