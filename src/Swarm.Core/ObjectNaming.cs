// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Helpers for the names and IDs by which users refer to cluster objects. Thread-safe.</summary>
public static class ObjectNaming
{
    /// <summary>The label that names the stack an object belongs to. <c>docker stack</c> uses the same label.</summary>
    public const string StackLabel = "com.docker.stack.namespace";

    /// <summary>The maximum length of a service or network name, in characters.</summary>
    internal const int MaxServiceName = 63;

    /// <summary>The maximum length of a secret or config name, in characters.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxSecretName = 64;

    /// <summary>
    /// Gets an object's display name: the host name of a node, <c>SERVICE.SLOT.ID</c> for an unnamed task (<c>SERVICE.NODE.ID</c> in a
    /// global service), and otherwise the name in its spec. Returns an empty string if it has none.
    /// </summary>
    public static string GetName(IStoreObject o)
    {
        ArgumentNullException.ThrowIfNull(o);
        return o switch
        {
            // A new node may not have reported its host name yet.
            Node { Description.Hostname: { Length: > 0 } hostname } => hostname,
            ClusterTask task => GetTaskName(task),
            _ => o.Name,
        };
    }

    /// <summary>Gets whether a string has the form of a full object ID: 25 digits and lowercase letters.</summary>
    public static bool IsId(ReadOnlySpan<char> text) =>
        text.Length == SwarmId.Length && !text.ContainsAnyExcept("0123456789abcdefghijklmnopqrstuvwxyz");

    /// <summary>Determines whether a string is a valid service or network name.</summary>
    /// <remarks>A name can contain up to 63 letters, digits, '-' and '_', and must start and end with a letter or digit.</remarks>
    /// <returns>True if the name is valid.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsServiceName(ReadOnlySpan<char> name) => IsName(name, MaxServiceName, allowDot: false);

    /// <summary>Determines whether a string is a valid secret or config name.</summary>
    /// <remarks>The service name rules apply, except that '.' is allowed and the maximum length is 64 characters.</remarks>
    /// <returns>True if the name is valid.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsSecretName(ReadOnlySpan<char> name) => IsName(name, MaxSecretName, allowDot: true);

    /// <summary>Explains why a custom resource's kind or name is invalid, or returns null if it is valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string? FindResourceNameError(string part, string value) =>
        IsServiceName(value) && !value.Any(char.IsAsciiLetterUpper)
            ? null
            : $"'{UntrustedText.Sanitize(UntrustedText.Truncate(value, 100))}' is not a valid resource {part}. "
                + $"Use up to {MaxServiceName} lowercase letters, digits, hyphens and underscores, starting and ending with a letter "
                + "or digit";

    private static string GetTaskName(ClusterTask task)
    {
        if (task.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        string service = task.ServiceAnnotations?.Name ?? "";
        return task.Slot != 0 ? $"{service}.{task.Slot}.{task.Id}" : $"{service}.{task.NodeId}.{task.Id}";
    }

    private static bool IsName(ReadOnlySpan<char> name, int max, bool allowDot)
    {
        if (name.IsEmpty || name.Length > max || !char.IsAsciiLetterOrDigit(name[0]) || !char.IsAsciiLetterOrDigit(name[^1]))
        {
            return false;
        }

        foreach (char c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('-' or '_') && !(allowDot && c == '.'))
            {
                return false;
            }
        }

        return true;
    }
}
