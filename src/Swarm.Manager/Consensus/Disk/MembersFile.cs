// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Swarm.Api;
using Swarm.Manager.Internal;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager;

/// <summary>
/// A text file listing each member's address and implementation, which a manager needs before it has replayed its log. For example, the
/// tick interval depends on the implementations of all members, even those that are down. Each save replaces the whole file.
/// </summary>
internal sealed class MembersFile(string path, IBlockFileSystem files)
{
    public const string Name = "raft-members";
    private const string ByQuorum = "by-majority";
    private const string Checksum = "crc32c ";
    private const int MaxSize = 1024 * 1024;

    // The name of RaftPeerKind.Native in the file.
    private const string NativeKind = "Ours";

    public bool Exists => files.Exists(path);

    public void Save(RaftMemberTable members)
    {
        IReadOnlyDictionary<ulong, RaftPeerKind> kinds = members.Kinds;
        var text = new StringBuilder();
        foreach (RaftMember member in members.All)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"member {member.RaftId:x} {member.NodeId} {member.Addr} {ToText(kinds.GetValueOrDefault(member.RaftId))}\n"
            );
        }

        foreach (ulong id in members.RemovedIds)
        {
            string suffix = members.IsRemovedByQuorum(id) ? $" {ByQuorum}" : "";
            text.Append(CultureInfo.InvariantCulture, $"removed {id:x}{suffix}\n");
        }

        ManagerKeys.Replace(files, path, Encoding.UTF8.GetBytes($"{GetChecksumLine(text.ToString())}\n{text}"));
    }

    /// <summary>Loads the file into the table. A missing or corrupt file is ignored, because the log also records the members.</summary>
    public void LoadInto(RaftMemberTable members)
    {
        if (!Exists)
        {
            return;
        }

        var known = new List<RaftMember>();
        var removed = new List<ulong>();
        var removedByQuorum = new List<ulong>();
        var kinds = new List<(ulong Id, RaftPeerKind Kind)>();
        foreach (string line in Lines())
        {
            string[] words = line.Split(' ');
            if (words is ["removed", var gone] && TryId(gone, out ulong id))
            {
                removed.Add(id);
            }
            else if (words is ["removed", var expelled, ByQuorum] && TryId(expelled, out id))
            {
                removedByQuorum.Add(id);
            }
            else if (
                words is ["member", var hex, var node, var address, var kind]
                && TryId(hex, out id)
                && TryKind(kind, out RaftPeerKind software)
            )
            {
                known.Add(
                    new RaftMember
                    {
                        RaftId = id,
                        NodeId = node,
                        Addr = address,
                    }
                );
                kinds.Add((id, software));
            }
            else
            {
                return;
            }
        }

        members.Reset(known, removed);
        removedByQuorum.ForEach(id => members.Remove(id, byQuorum: true));
        foreach ((ulong id, RaftPeerKind kind) in kinds)
        {
            members.SetKind(id, kind);
        }
    }

    public void Remove() => files.Delete(path);

    private static string GetChecksumLine(string text) =>
        string.Create(CultureInfo.InvariantCulture, $"{Checksum}{Crc32C.Append(Crc32C.Start, Encoding.UTF8.GetBytes(text)):x8}");

    private static string ToText(RaftPeerKind kind) => kind == RaftPeerKind.Native ? NativeKind : kind.ToString();

    private static bool TryKind(string text, out RaftPeerKind kind) =>
        Enum.TryParse(text == NativeKind ? nameof(RaftPeerKind.Native) : text, out kind) && Enum.IsDefined(kind);

    private static bool TryId(string text, out ulong id) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out id) && id != 0;

    private string[] Lines()
    {
        using IBlockFile file = files.Open(path, writable: false);
        byte[] bytes = new byte[(int)Math.Min(file.Length, MaxSize)];
        int read = file.ReadAt(0, bytes);
        string text = Encoding.UTF8.GetString(bytes, 0, read);
        bool isIntact = text.Split('\n', 2) is [var first, var rest] && first == GetChecksumLine(rest);
        return isIntact ? text.Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..] : [];
    }
}
