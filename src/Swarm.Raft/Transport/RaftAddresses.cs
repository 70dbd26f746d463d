// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Text;

namespace Swarm.Raft;

/// <summary>
/// An immutable record of a group's member addresses and removed ids. Addresses are replicated as part of membership changes. Keep an
/// instance in your state machine, update it in <see cref="IRaftStateMachine.MembersChanged"/>, and include it in snapshots.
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

    /// <summary>Gets an instance with no members.</summary>
    public static RaftAddresses Empty { get; } = new(ImmutableSortedDictionary<ulong, string>.Empty, []);

    /// <summary>Gets each member's <c>host:port</c> address by id. The value is an empty string if the address is unknown.</summary>
    public IReadOnlyDictionary<ulong, string> Members => _members;

    /// <summary>Creates a membership change that carries the member's address.</summary>
    /// <param name="type">Any change type except <see cref="ConfChangeType.RemoveNode"/>.</param>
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
    /// <returns>True if the id belongs to a former member.</returns>
    public bool IsRemoved(ulong id) => _removed.Contains(id);

    /// <summary>Applies a membership change. Call this from <see cref="IRaftStateMachine.MembersChanged"/>.</summary>
    /// <param name="entry">
    /// The entry that contains the change. A <see cref="ConfChangeV2"/> that carries an address must add or update exactly one member.
    /// </param>
    /// <param name="members">The members after the change.</param>
    /// <returns>The new addresses.</returns>
    public RaftAddresses Apply(in LogEntry entry, ConfState members)
    {
        ArgumentNullException.ThrowIfNull(members);
        ConfChangeV2 change = MembershipChange.Of(entry);
        string address = Encoding.UTF8.GetString(change.Context.Span);
        ImmutableSortedDictionary<ulong, string> known = _members;
        ConfChangeSingle[] named = [.. change.Changes.Where(static c => c.Type != ConfChangeType.RemoveNode)];
        if (address.Length > 0 && named is [var only] && members.AllIds().Contains(only.NodeId))
        {
            known = known.SetItem(only.NodeId, address);
        }

        // In a joint configuration, the outgoing voters are still members, and the leader still needs their addresses.
        ulong[] current = members.AllIds();
        known = known.AddRange(current.Where(m => !known.ContainsKey(m)).Select(static m => KeyValuePair.Create(m, "")));
        ulong[] gone = [.. known.Keys.Except(current)];
        return new RaftAddresses(known.RemoveRange(gone), _removed.Union(gone).Except(current));
    }

    /// <summary>Serializes the addresses for a snapshot.</summary>
    /// <param name="output">The stream to write to.</param>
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

    /// <summary>Reads addresses serialized by <see cref="Write"/>, leaving any subsequent data in the stream.</summary>
    /// <param name="input">The content of a snapshot.</param>
    /// <exception cref="IOException">The data is incomplete, or the disk failed.</exception>
    /// <exception cref="InvalidDataException">The format version is not supported.</exception>
    public static RaftAddresses Read(Stream input)
    {
        ArgumentNullException.ThrowIfNull(input);
        using var from = new BinaryReader(input, Encoding.UTF8, leaveOpen: true);
        byte version = from.ReadByte();
        if (version != FormatVersion)
        {
            throw new InvalidDataException(
                $"The member addresses use format {version}, but this application supports only format {FormatVersion}."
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

    /// <summary>Returns a member's address, or null if unknown.</summary>
    internal string? Find(ulong id) => _members.GetValueOrDefault(id) is { Length: > 0 } address ? address : null;
}
