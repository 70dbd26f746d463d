// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads and formats the named <c>local</c> volumes and the container engine ID that a node reports. Thread-safe.</summary>
/// <remarks>Both are stored as engine labels, so they remain available while the node is down. Docker's agent reports neither.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EngineVolumes
{
    /// <summary>The engine label that holds the engine ID.</summary>
    public const string EngineIdLabel = "swarm.ext.v1.engine-id";

    /// <summary>The engine label that holds the space-separated volume names.</summary>
    public const string Label = "swarm.ext.v1.volumes";

    /// <summary>The engine label that holds a NAME=IDENTITY pair for each volume. See <see cref="VolumeIdentity"/>.</summary>
    public const string IdentitiesLabel = "swarm.ext.v1.volume-identities";

    private const int MaxLength = 16 * 1024;

    // These markers are unambiguous because no volume name can start with them.
    private const string RemotePrefix = "~";
    private const string Incomplete = "...";

    /// <summary>Formats the value of <see cref="Label"/>, truncating it at 16 KiB.</summary>
    /// <param name="volumes">Each volume's name and whether its data is on the node's disk.</param>
    public static string Format(IEnumerable<(string Name, bool IsOnDisk)> volumes)
    {
        var text = new StringBuilder();
        foreach ((string name, bool isOnDisk) in volumes.OrderBy(static v => v.Name, StringComparer.Ordinal))
        {
            if (text.Length + name.Length > MaxLength)
            {
                return text.Append(Incomplete).ToString();
            }

            text.Append(isOnDisk ? "" : RemotePrefix).Append(name).Append(' ');
        }

        return text.ToString().TrimEnd();
    }

    /// <summary>Formats the value of <see cref="IdentitiesLabel"/>, truncating it at 16 KiB.</summary>
    public static string FormatIdentities(IEnumerable<(string Name, string Identity)> volumes) =>
        Format(volumes.Select(static v => ($"{v.Name}={v.Identity}", true)));

    /// <summary>Gets a volume's identity, or an empty string if the node has not reported it.</summary>
    public static string GetIdentity(Node node, string volume) =>
        VolumeIdentity.Find(Find(node.Description, IdentitiesLabel)?.Split(' ') ?? [], volume);

    /// <summary>Gets a node's container engine ID, or an empty string if unknown.</summary>
    public static string GetEngineId(Node node) => Find(node.Description, EngineIdLabel) ?? "";

    /// <summary>Gets the names of the volumes stored on a node's disk.</summary>
    public static IEnumerable<string> GetNames(Node node) =>
        (Find(node.Description, Label) ?? "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Where(static name => name != Incomplete && !name.StartsWith(RemotePrefix, StringComparison.Ordinal));

    /// <summary>
    /// Gets whether a volume is on a node's disk, or null if that is unknown because the reported list is missing or truncated.
    /// </summary>
    public static bool? Has(Node node, string volume)
    {
        if (Lists(node, volume))
        {
            return true;
        }

        return Find(node.Description, Label) is null || Lists(node, Incomplete) ? null : false;
    }

    /// <summary>Gets whether a node's volume is backed by remote storage, such as NFS.</summary>
    public static bool IsRemote(Node node, string volume) => Lists(node, RemotePrefix + volume);

    /// <summary>Gets whether two versions of a node report the same engine and the same volumes.</summary>
    public static bool AreEqual(Node first, Node second) =>
        Find(first.Description, Label) == Find(second.Description, Label)
        && Find(first.Description, IdentitiesLabel) == Find(second.Description, IdentitiesLabel)
        && GetEngineId(first) == GetEngineId(second);

    private static bool Lists(Node node, string word)
    {
        ReadOnlySpan<char> words = Find(node.Description, Label);
        foreach (Range range in words.Split(' '))
        {
            if (words[range].SequenceEqual(word))
            {
                return true;
            }
        }

        return false;
    }

    private static string? Find(NodeDescription? description, string label) => description?.Engine?.Labels.GetValueOrDefault(label);
}
