// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Core.Internal;

/// <summary>
/// Pure functions for distinguishing a local volume from one re-created under the same name. An identity is a short string, or empty if
/// unknown.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VolumeIdentity
{
    /// <summary>The volume label that holds the ID of the task that created the volume.</summary>
    public const string Label = "swarm.ext.v1.created-by";

    /// <summary>The identity of an unlabeled volume on an engine that does not record creation times.</summary>
    public const string Foreign = "-";

    private const char LabelKind = 'l';
    private const int MaxLength = 16;

    /// <summary>Derives a volume's identity from its label value.</summary>
    public static string FromLabel(string value) => LabelKind + Hash(value);

    /// <summary>Derives the identity of an externally created volume from its creation time.</summary>
    public static string FromCreation(string time) => "t" + Hash(time);

    /// <summary>Gets whether two identities prove that the volumes are not the same.</summary>
    public static bool Differ(string first, string second)
    {
        if (first.Length == 0 || second.Length == 0)
        {
            return false;
        }

        // An upgraded engine may start reporting a creation time for the same volume, so only a label proves a difference.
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
