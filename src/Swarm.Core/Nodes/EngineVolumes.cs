// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The named volumes of the driver <c>local</c> that a node reports, and the id of its container engine. Thread-safe.</summary>
/// <remarks>Both are engine labels, so the cluster still knows them while the node is DOWN. Docker's own agent reports neither.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EngineVolumes
{
    /// <summary>The engine label with the id of the engine.</summary>
    public const string EngineIdLabel = "swarm.ext.v1.engine-id";

    /// <summary>The engine label with the names of the volumes, separated by spaces.</summary>
    public const string Label = "swarm.ext.v1.volumes";

    /// <summary>The engine label with NAME=IDENTITY for the same volumes. See <see cref="VolumeIdentity"/>.</summary>
    public const string IdentitiesLabel = "swarm.ext.v1.volume-identities";

    private const int MaxLength = 16 * 1024;

    // No name of a volume can start with these characters.
    private const string RemotePrefix = "~";
    private const string Incomplete = "...";

    /// <summary>Creates the value of <see cref="Label"/>. It ends after 16 KiB.</summary>
    /// <param name="volumes">Each volume, and whether its data is on the disk of the node.</param>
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

    /// <summary>Creates the value of <see cref="IdentitiesLabel"/>. It ends after 16 KiB.</summary>
    public static string FormatIdentities(IEnumerable<(string Name, string Identity)> volumes) =>
        Format(volumes.Select(static v => ($"{v.Name}={v.Identity}", true)));

    /// <summary>Gets the identity of a volume of a node. Empty if the node has not reported it.</summary>
    public static string GetIdentity(Node node, string volume) =>
        VolumeIdentity.Find(Find(node.Description, IdentitiesLabel)?.Split(' ') ?? [], volume);

    /// <summary>Gets the id of the container engine of a node. Empty if it is unknown.</summary>
    public static string GetEngineId(Node node) => Find(node.Description, EngineIdLabel) ?? "";

    /// <summary>Gets the names of the volumes on the disk of a node.</summary>
    public static IEnumerable<string> GetNames(Node node) =>
        (Find(node.Description, Label) ?? "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Where(static name => name != Incomplete && !name.StartsWith(RemotePrefix, StringComparison.Ordinal));

    /// <summary>Gets whether a volume is on the disk of a node. Null if the node has not reported all its volumes.</summary>
    public static bool? Has(Node node, string volume)
    {
        if (Lists(node, volume))
        {
            return true;
        }

        return Find(node.Description, Label) is null || Lists(node, Incomplete) ? null : false;
    }

    /// <summary>Gets whether a volume of a node keeps its data elsewhere, for example on an NFS server.</summary>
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
