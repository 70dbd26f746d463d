// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Text;

namespace Swarm.Raft;

/// <summary>
/// The addresses of the members of a group, and the ids of removed members. The membership changes in the log contain the addresses, so all
/// members know them. Keep this object in your state machine: replace it in <see cref="IRaftStateMachine.MembersChanged"/>, and store it in
/// your snapshots. Immutable.
/// </summary>
public sealed class RaftAddresses
{
    private const byte FormatVersion = 1;
    private readonly ImmutableSortedDictionary<ulong, string> _members;
    private readonly ImmutableSortedSet<ulong> _removed;

    private RaftAddresses(ImmutableSortedDictionary<ulong, string> members, ImmutableSortedSet<ulong> removed)
    {
        _members = members;
        _removed = removed;
    }

    /// <summary>Gets the object without members.</summary>
    public static RaftAddresses Empty { get; } = new(ImmutableSortedDictionary<ulong, string>.Empty, []);

    /// <summary>
    /// Gets the address of each member, by id: an IP address or a host name, with a port. Empty text if the address is unknown.
    /// </summary>
    public IReadOnlyDictionary<ulong, string> Members => _members;

    /// <summary>Creates a membership change that contains the address of the member.</summary>
    /// <param name="type">The kind of change: any except <see cref="ConfChangeType.RemoveNode"/>.</param>
    /// <param name="id">The id of the member.</param>
    /// <param name="address">Its address, such as <c>10.0.0.1:7001</c> or <c>host:7001</c>.</param>
    /// <returns>The change, for <see cref="RaftNode.ChangeMembersAsync(ConfChange, CancellationToken)"/> or
    /// <see cref="RaftInitialState.Bootstrap"/>.</returns>
    /// <exception cref="FormatException">The address is not valid.</exception>
    public static ConfChange CreateChange(ConfChangeType type, ulong id, string address)
    {
        _ = MemberAddress.Parse(address);
        return new ConfChange(type, id, Encoding.UTF8.GetBytes(address));
    }

    /// <summary>Gets whether a member was removed. Its id must never be used again.</summary>
    /// <returns>True if the group had this member.</returns>
    public bool IsRemoved(ulong id) => _removed.Contains(id);

    /// <summary>Includes a membership change. Call this from <see cref="IRaftStateMachine.MembersChanged"/>.</summary>
    /// <param name="entry">The entry with the change. A <see cref="ConfChangeV2"/> with an address must add or update exactly one
    /// member.</param>
    /// <param name="members">The members after the change.</param>
    /// <returns>The new addresses.</returns>
    public RaftAddresses Apply(in LogEntry entry, ConfState members)
    {
        ArgumentNullException.ThrowIfNull(members);
        ConfChangeV2 change = MembershipChange.Of(entry);
        string address = Encoding.UTF8.GetString(change.Context.Span);
        ImmutableSortedDictionary<ulong, string> known = _members;
        ConfChangeSingle[] named = [.. change.Changes.Where(static c => c.Type != ConfChangeType.RemoveNode)];
        if (address.Length > 0 && named is [{ NodeId: var id }] && members.AllIds().Contains(id))
        {
            known = known.SetItem(id, address);
        }

        // In a joint configuration, the outgoing voters are still members, and the leader still needs their addresses.
        ulong[] current = members.AllIds();
        known = known.AddRange(current.Where(m => !known.ContainsKey(m)).Select(static m => KeyValuePair.Create(m, "")));
        ulong[] gone = [.. known.Keys.Except(current)];
        return new RaftAddresses(known.RemoveRange(gone), _removed.Union(gone).Except(current));
    }

    /// <summary>Writes the addresses, for a snapshot.</summary>
    /// <param name="output">Receives a few bytes for each current or removed member.</param>
    public void Write(Stream output)
    {
        ArgumentNullException.ThrowIfNull(output);
        using var to = new BinaryWriter(output, Encoding.UTF8, leaveOpen: true);
        to.Write(FormatVersion);
        to.Write(_members.Count);
        foreach ((ulong id, string address) in _members)
        {
            to.Write(id);
            to.Write(address);
        }

        to.Write(_removed.Count);
        foreach (ulong id in _removed)
        {
            to.Write(id);
        }
    }

    /// <summary>Reads addresses that <see cref="Write"/> wrote. The stream can contain more data after them.</summary>
    /// <param name="input">The content of a snapshot.</param>
    /// <exception cref="IOException">The data is incomplete, or the disk failed.</exception>
    /// <exception cref="InvalidDataException">The data has another format.</exception>
    public static RaftAddresses Read(Stream input)
    {
        ArgumentNullException.ThrowIfNull(input);
        using var from = new BinaryReader(input, Encoding.UTF8, leaveOpen: true);
        byte version = from.ReadByte();
        if (version != FormatVersion)
        {
            throw new InvalidDataException(
                $"The addresses of the members have format {version}, but this program supports only format {FormatVersion}."
            );
        }

        var members = ImmutableSortedDictionary.CreateBuilder<ulong, string>();
        for (int i = from.ReadInt32(); i > 0; i--)
        {
            members[from.ReadUInt64()] = from.ReadString();
        }

        var removed = ImmutableSortedSet.CreateBuilder<ulong>();
        for (int i = from.ReadInt32(); i > 0; i--)
        {
            removed.Add(from.ReadUInt64());
        }

        return new RaftAddresses(members.ToImmutable(), removed.ToImmutable());
    }

    /// <summary>Returns the address of a member; null if it is unknown.</summary>
    internal string? Find(ulong id) => _members.GetValueOrDefault(id) is { Length: > 0 } address ? address : null;
}
