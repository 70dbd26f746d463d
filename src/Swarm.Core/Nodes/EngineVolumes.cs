// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads and formats what a node reports about its container engine's <c>local</c> volumes. Thread-safe.</summary>
/// <remarks>
/// <para>The named volumes and the engine ID are stored as engine labels, so they remain available while the node is down. A task's
/// mounted volumes are a tag in its status message, so that they arrive with the state:
/// <c>started [swarm.volumes=rows=l1a2b3c4d,/data]</c>. Docker's agent reports none of these.</para>
/// <para>An <i>identity</i> is a short string that distinguishes a volume from one re-created under the same name. It is empty if
/// unknown.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EngineVolumes
{
    /// <summary>The engine label that holds the engine ID.</summary>
    public const string EngineIdLabel = "swarm.ext.v1.engine-id";

    /// <summary>The engine label that holds the space-separated volume names.</summary>
    public const string Label = "swarm.ext.v1.volumes";

    /// <summary>The engine label that holds a NAME=IDENTITY pair for each volume.</summary>
    public const string IdentitiesLabel = "swarm.ext.v1.volume-identities";

    /// <summary>The volume label that holds the ID of the task that created the volume.</summary>
    public const string CreatorLabel = "swarm.ext.v1.created-by";

    /// <summary>The identity of an unlabeled volume on an engine that does not record creation times.</summary>
    public const string ForeignIdentity = "-";

    /// <summary>The start of the names of the volumes that hold the sandbox guest. Every node creates its own.</summary>
    public const string GuestPrefix = "swarm-guest-";

    private const int MaxLength = 16 * 1024;

    // These markers are unambiguous because no volume name can start with them.
    private const string RemotePrefix = "~";
    private const string Incomplete = "...";

    /// <summary>Gets how long a volume's removal waits for containers, which outlive their deleted tasks briefly.</summary>
    public static TimeSpan MaxReleaseTime => TimeSpan.FromSeconds(10);

    private const char LabelKind = 'l';
    private const int MaxIdentityLength = 16;

    private const string MountedTag = "volumes";
    private const int MaxMounted = 32;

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
    public static string GetIdentity(Node node, string volume)
    {
        // A listing asks for each of a node's volumes, so the other entries aren't copied.
        ReadOnlySpan<char> entries = Find(node.Description, IdentitiesLabel);
        string start = volume + "=";
        foreach (Range range in entries.Split(' '))
        {
            if (entries[range].StartsWith(start, StringComparison.Ordinal))
            {
                return FindIdentity([entries[range].ToString()], volume);
            }
        }

        return "";
    }

    /// <summary>Gets a node's container engine ID, or an empty string if unknown.</summary>
    public static string GetEngineId(Node node) => Find(node.Description, EngineIdLabel) ?? "";

    /// <summary>Gets the names of the volumes stored on a node's disk, apart from the guest's.</summary>
    public static IEnumerable<string> GetNames(Node node) =>
        (Find(node.Description, Label) ?? "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Where(static name => name != Incomplete && !name.StartsWith(RemotePrefix, StringComparison.Ordinal))
            .Where(static name => !name.StartsWith(GuestPrefix, StringComparison.Ordinal));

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

    /// <summary>Derives a volume's identity from its label value.</summary>
    public static string IdentityFromLabel(string value) => LabelKind + Hash(value);

    /// <summary>Derives the identity of an externally created volume from its creation time.</summary>
    public static string IdentityFromCreation(string time) => "t" + Hash(time);

    /// <summary>Gets whether two identities prove that the volumes are not the same.</summary>
    public static bool IdentitiesDiffer(string first, string second)
    {
        if (first.Length == 0 || second.Length == 0)
        {
            return false;
        }

        // An upgraded engine may start reporting a creation time for the same volume, so only a label proves a difference.
        return first == ForeignIdentity || second == ForeignIdentity ? first[0] == LabelKind || second[0] == LabelKind : first != second;
    }

    /// <summary>Finds the identity of a volume among entries of the form NAME=IDENTITY.</summary>
    internal static string FindIdentity(IEnumerable<string> entries, string volume)
    {
        string start = volume + "=";
        string identity = entries.FirstOrDefault(entry => entry.StartsWith(start, StringComparison.Ordinal))?[start.Length..] ?? "";
        return identity.Length <= MaxIdentityLength && identity.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-') ? identity : "";
    }

    /// <summary>Formats the tag to append to the status message, or returns an empty string if there are no volumes.</summary>
    /// <param name="named">The named volumes and their identities.</param>
    /// <param name="unnamed">The mount paths of anonymous volumes that may hold data.</param>
    public static string FormatMounted(IEnumerable<(string Name, string Identity)> named, IEnumerable<string> unnamed)
    {
        string[] all = [.. named.Select(static v => $"{v.Name}={v.Identity}").Concat(unnamed).Take(MaxMounted)];
        return StatusText.CreateTag(MountedTag, all);
    }

    /// <summary>Gets the identity of a task's volume, or an empty string if the node hasn't reported it.</summary>
    public static string GetIdentity(ClusterTask task, string volume) => FindIdentity(ReadMounted(task), volume);

    /// <summary>Gets the mount paths of a task's writable anonymous volumes.</summary>
    public static IEnumerable<string> GetAnonymous(ClusterTask task) =>
        ReadMounted(task).Where(static entry => entry.StartsWith('/')).Select(UntrustedText.Sanitize);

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

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);

    private static string[] ReadMounted(ClusterTask task) => StatusText.ReadTag(task.Status?.Message, MountedTag);
}
