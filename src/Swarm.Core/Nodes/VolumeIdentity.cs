// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Core.Internal;

/// <summary>Tells a local volume from a later one with the same name. An identity is a short text, and empty if it is unknown. Pure functions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VolumeIdentity
{
    /// <summary>The label of a volume that a task has created. Its value is the id of this task.</summary>
    public const string Label = "swarm.ext.v1.created-by";

    /// <summary>The identity of a volume without the label, on an engine that does not keep the time of its creation.</summary>
    public const string Foreign = "-";

    private const char LabelKind = 'l';
    private const int MaxLength = 16;

    /// <summary>Gets the identity of a volume with the label.</summary>
    public static string FromLabel(string value) => LabelKind + Hash(value);

    /// <summary>Gets the identity of a volume that another program has created.</summary>
    public static string FromCreation(string time) => "t" + Hash(time);

    /// <summary>Gets whether two identities prove that the volumes are not the same.</summary>
    public static bool Differ(string first, string second)
    {
        if (first.Length == 0 || second.Length == 0)
        {
            return false;
        }

        // A newer engine knows the time of the same volume.
        return first == Foreign || second == Foreign ? first[0] == LabelKind || second[0] == LabelKind : first != second;
    }

    /// <summary>Finds the identity of a volume among entries of the form NAME=IDENTITY.</summary>
    internal static string Find(IEnumerable<string> entries, string volume)
    {
        string start = volume + "=";
        string identity = entries.FirstOrDefault(entry => entry.StartsWith(start, StringComparison.Ordinal))?[start.Length..] ?? "";
        return identity.Length <= MaxLength && identity.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-') ? identity : "";
    }

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);
}
